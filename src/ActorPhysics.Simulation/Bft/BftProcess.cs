using ActorPhysics.Actors.Bft;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines.BuiltIn;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Simulation.Bft;

/// <summary>One run of a member: the shipped driver, codec and kv machine on a simulated loop, disk and network.</summary>
internal sealed class BftProcess : IBftHost, IBackgroundWorker, ILoopFaultListener
{
    private readonly BftRun _run;
    private readonly BftSite _site;
    private readonly SimulatedClock _clock;
    private readonly SimulatedLoop _loop;
    private readonly SimulatedJournal _journal;
    private (byte[]? Encoded, BftMessage Message) _lastSent;
    private WorldTime _alarm;
    private WorldTime _workerFreeAt;

    public BftProcess(BftRun run, BftSite site)
    {
        (_run, _site) = (run, site);
        _clock = new SimulatedClock(run.Events, TimeSpan.Zero, partsPerMillion: 0) { WallOffset = run.Random.Between(TimeSpan.Zero, BftRun.ClockSpread) };
        _loop = new SimulatedLoop(_clock, this);
        _journal = new SimulatedJournal(site.Condition, run.Events, run.Weather, run.Random, () => run.After(TimeSpan.Zero, Wake));
        _journal.Mount(new JournalStreamId(run.Group.Id, GroupFounding.ReplicaOn(site.Node)), site.Disk);
        var state = new MemberState(site.PublicKeys ?? run.Group, site.Node, SimulatedKeys.SignerOf(site.Key), run.Options, new BftRecord.Identity(run.Group.Domain, "kv", ""))
        {
            // Twins share a binding.
            Entropy = site.Liar is null ? run.Random.NextBits() : 0,
        };
        Driver = new BftDriver(state, KvMachine.Definition, new BftPorts(_loop, this, _journal, site.Disk.Snapshots, this));
        run.After(TimeSpan.Zero, () => Turn(Driver.Start));
    }

    public BftDriver Driver { get; }

    public LogTime WallTime => _clock.WallTime;

    /// <summary>The simulated node has no registry, so the peers must notice an empty disk.</summary>
    public bool HasRun => false;

    private Liar? Liar => _run.IsTruce ? null : _site.Liar;

    public void Receive(NodeId from, byte[] message)
    {
        if (Liar?.Ignores(message) != true)
        {
            Turn(() => Driver.Receive(from, message));
        }
    }

    public void Submit(SignedRequest request, Action<byte[]> reply)
    {
        if (Liar?.Ignores(request) != true)
        {
            Turn(() => Driver.Submit(request, signed => Array.ForEach(signed is null ? [] : Liar?.Replies(request, signed) ?? [signed], reply)));
        }
    }

    public void Kill()
    {
        _site.Process = null;
        Driver.Stop();
        _journal.Close();
        _site.Disk.Crash(_run.Random);
    }

    public void Send(NodeId peer, byte[] message)
    {
        if (_lastSent.Encoded != message)
        {
            _lastSent = (message, BftCodec.DecodeMessage(message)!);
            _run.Judge.Sent(_site, _lastSent.Message, message.Length);
        }

        if (!_run.Suppresses(_lastSent.Message, peer))
        {
            foreach (byte[] sent in Liar?.Rewrite(peer, _lastSent.Message, message) ?? [message])
            {
                _run.Carry(_site, peer, sent);
            }
        }
    }

    public void Applied(CommittedBlock entry, int commands) => _run.Judge.Applied(_site, entry, Driver.Executor.State);

    public void Warn(string problem) => _run.Count(problem.Contains("does not match", StringComparison.Ordinal) ? "snapshot-rejected" : "storage-warning");

    public void Failed(Exception fault)
    {
        if (fault is JournalFaultException)
        {
            _run.Restart(_site);
        }
        else
        {
            LoopFault(this, fault);
        }
    }

    public void LoopFault(object source, Exception fault) => _run.Judge.Report(Symptom.InvariantThrown, $"{_site.Node}: {fault}");

    public void Start(IBackgroundJob job, IEventLoop home)
    {
        _workerFreeAt = WorldTime.Max(_workerFreeAt, _run.Events.Now) + _run.Random.Exponential(_run.Weather.SnapshotLatency);
        _run.Events.Plan(_workerFreeAt, () => Turn(() =>
        {
            try
            {
                job.Run();
            }
            catch (Exception fault) when (fault is SimulatedStorageException or InvalidDataException)
            {
                job.Failed(fault);
            }

            _run.After(_run.Weather.SyncLatency, () => Turn(() => home.Post(job)));
        }));
    }

    public void Began()
    {
    }

    public void Rest()
    {
    }

    private void Wake() => Turn(static () => { });

    private void Turn(Action work)
    {
        if (_site.Process != this)
        {
            return;
        }

        _run.Judge.ReadDisk(_site);
        _loop.BeginTurn();
        work();
        _site.Liar?.KeepVoting();
        _loop.Turn();
        _run.Judge.CheckBounds(_site, Driver);
        if (!_loop.NextDue.IsNever && _alarm <= _run.Events.Now)
        {
            _run.Events.Plan(_alarm = _clock.WhenReached(_loop.NextDue), Wake);
        }
    }
}
