using ActorPhysics.Actors.Causal;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Protos.Causal;

namespace ActorPhysics.Simulation.Causal;

/// <summary>One run of a replica: the shipped driver, storage and codec on a simulated loop, disk and network.</summary>
internal sealed class CausalProcess : ICausalHost, IBackgroundWorker, ILoopFaultListener
{
    private static readonly TimeSpan SyncTimeout = TimeSpan.FromMilliseconds(700);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMilliseconds(300);

    private readonly CausalRun _run;
    private readonly CausalSite _site;
    private readonly SimulatedClock _clock;
    private readonly SimulatedLoop _loop;
    private readonly SimulatedJournal _journal;
    private readonly CausalDriver _driver;
    private readonly SortedDictionary<ulong, Action<CausalEffect?>> _open = [];
    private ulong _requests;
    private ulong _written;
    private WorldTime _alarm;

    public CausalProcess(CausalRun run, CausalSite site)
    {
        (_run, _site) = (run, site);
        _clock = new SimulatedClock(run.Events, TimeSpan.Zero, partsPerMillion: 0) { WallOffset = run.Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(20)) };
        _loop = new SimulatedLoop(_clock, this);
        _journal = new SimulatedJournal(site.Condition, run.Events, run.Weather, run.Random, () => After(TimeSpan.Zero, static () => { }));
        _journal.Mount(site.Stream, site.Disk);
        (CausalStorage storage, CausalHistory history) = site.Medium.Recover(site.Stream, _journal, run.Random);
        run.Judge.Recovered(site, storage, history);
        var replica = new CausalReplica(site.Node, storage.Member, run.Random.NextBits() | 1, site.Space, history, run.Options);
        _written = history.Seen[replica.Origin];
        _driver = new CausalDriver(replica, storage, run.Options, _loop, this, this);
        After(TimeSpan.Zero, _driver.Start);
    }

    public CausalReplica Replica => _driver.Replica;

    public bool IsJournalTrimmed => _site.Disk.Records.Sum(record => record.Payload.Length) <= Math.Max(_run.Options.CheckpointBytes, _driver.Storage.CheckpointBytes);

    public void Step(Action<CausalReplica> input) => Turn(() => _driver.Step(() => input(Replica)));

    /// <param name="answer">Gets null if the process ends first.</param>
    public void Call(byte[] payload, int replicas, Dot[] after, Action<CausalEffect?> answer) =>
        Step(replica => replica.Call(new CausalCall(Open(answer), payload, replicas, after, _loop.Now + CallTimeout, _clock.WallTime)));

    public void Kill()
    {
        _site.Process = null;
        _driver.Stop();
        _journal.Close();
        _site.Disk.Crash(_run.Random);
        foreach (Action<CausalEffect?> answer in _open.Values)
        {
            answer(null);
        }
    }

    public void Send(NodeId peer, byte[] request, Action<SyncAck?> answer)
    {
        SyncRequest sync = CausalCodec.FromMessage(CausalRequest.Parser.ParseFrom(request).Sync);
        CausalSite to = _run.SiteOf(peer);
        _run.Judge.Sent(_site, sync, request);
        Action<SyncAck?>? waiting = answer;
        After(SyncTimeout, () => Answer(null));
        for (int copies = _run.Random.OneIn(20) ? 2 : 1; copies > 0; copies--)
        {
            _run.Network.Post(_site.Index, to.Index, TimeSpan.Zero, () => to.Process?.Receive(_site.Node, sync, response =>
            {
                SyncAck? ack = response is CausalEffect.Acknowledge done ? CausalCodec.DecodeAck(CausalCodec.Encode(done.Ack)) : null;
                _run.Network.Post(to.Index, _site.Index, TimeSpan.Zero, () => Turn(() => Answer(ack)));
            }));
        }

        void Answer(SyncAck? ack)
        {
            waiting?.Invoke(ack);
            waiting = null;
        }
    }

    public void Respond(CausalEffect response)
    {
        (RequestToken request, Dot[] shown) = response switch
        {
            CausalEffect.Reply reply => (reply.Request, reply.Heads),
            CausalEffect.Acknowledge acknowledge => (acknowledge.Request, acknowledge.Ack.Durable),
            _ => (((CausalEffect.Refuse)response).Request, []),
        };
        _run.Judge.Shown(_site, shown);
        _open.Remove(request.Request, out Action<CausalEffect?>? answer);
        answer!(response);
    }

    public void Warn(string problem) => _run.Count("write-refused");

    public void Failed(Exception fault)
    {
        if (fault is JournalFaultException or SimulatedStorageException)
        {
            _run.Restart(_site);
        }
        else
        {
            LoopFault(this, fault);
        }
    }

    public void LoopFault(object source, Exception fault) => _run.Judge.Report(Symptom.InvariantThrown, $"{_site.Node}: {fault}");

    public void Start(IBackgroundJob job, IEventLoop home) => After(_run.Random.Exponential(_run.Weather.SnapshotLatency), () =>
    {
        try
        {
            job.Run();
        }
        catch (SimulatedStorageException full)
        {
            job.Failed(full);
        }

        After(_run.Weather.SyncLatency, () => home.Post(job));
    });

    public void Rest()
    {
    }

    private void Receive(NodeId from, SyncRequest sync, Action<CausalEffect?> answer) => Step(replica =>
    {
        long before = replica.History.Seen.Count;
        replica.Receive(_loop.Now, Open(answer), from, sync);
        if (!_site.Space.Members.Contains(from) && (replica.History.Seen.Count != before || replica.Effects.LastOrDefault() is not CausalEffect.Refuse))
        {
            _run.Judge.Report(Symptom.RemovedReplicaActs, $"{_site.Node} accepted a sync of {from}, which it knows to be removed");
        }
    });

    private RequestToken Open(Action<CausalEffect?> answer)
    {
        _open.Add(++_requests, answer);
        return new RequestToken(1, _requests);
    }

    private void After(TimeSpan delay, Action work) => _run.After(delay, () => Turn(work));

    private void Turn(Action work)
    {
        if (_site.Process != this)
        {
            return;
        }

        (long seen, long? stable) = (Replica.History.Seen.Count, Replica.Stability?.Stable.Count);
        _loop.BeginTurn();
        work();
        _loop.Turn();
        if (Replica.History.Seen.Count != seen)
        {
            Replica.History.Log.Read([new Dot(Replica.Origin, _written + 1)], Replica.History.Seen, int.MaxValue).ForEach(written => _run.Judge.Written(_site, written));
            _written = Replica.History.Seen[Replica.Origin];
            _run.Judge.Delivered(_site, Replica.History.Seen);
        }

        if (Replica.Stability is { } certificate && certificate.Stable.Count != stable)
        {
            _run.Judge.Certified(_site, certificate);
        }

        if (!_loop.NextDue.IsNever && _alarm <= _run.Events.Now)
        {
            _run.Events.Plan(_alarm = _clock.WhenReached(_loop.NextDue), () => Turn(static () => { }));
        }
    }
}
