using ActorPhysics.Akka.Persistence;
using ActorPhysics.Hosting.Tests.Journal;
using ActorPhysics.Nodes.Replicas.Ports;
using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Tests.Persistence;

/// <summary>A persistent actor that does nothing but keep a stream, as replicas do besides: what it wrote counts after a look at the journal.</summary>
internal sealed class StreamActor : UntypedPersistentActor, IStreamPersister
{
    private readonly StreamHistory _history;
    private readonly JournalStreamId _stream;
    private readonly JournalFence _fence;
    private readonly IActorRef _reader;
    private ulong _incarnation;
    private PersistentStream? _journal;
    private JournalReplay? _found;
    private IActorRef _asker = ActorRefs.Nobody;

    public StreamActor(JournalStreamId stream)
    {
        (_stream, PersistenceId) = (stream, $"conformance/{stream}");
        _history = new StreamHistory(stream, new MessageReader(Context.System, "actorphysics.journal", PersistenceId).Read);
        (JournalPluginId, SnapshotPluginId) = ("actorphysics.journal", "actorphysics.snapshot-store");
        (IActorRef journal, string id) = (Journal, PersistenceId);
        _reader = Context.ActorOf(Props.Create(() => new JournalReader(journal, id, TimeSpan.FromSeconds(20), null)));
        _fence = new JournalFence(() => _reader.Tell(new JournalReader.Look(LastSequenceNr, _incarnation)), takesFreedNumbers: true);
    }

    /// <summary>Answered with what the journal holds.</summary>
    public sealed class Find;

    /// <summary>Runs in the actor; answered with null, or with what it threw.</summary>
    public sealed record Run(Action<IJournal> Action);

    public override string PersistenceId { get; }
    public override Recovery Recovery => new(SnapshotSelectionCriteria.None);

    public void Persist(ReplicaEvent recorded, Action durable) => PersistAsync(recorded, _ => durable());

    public void Defer(Action durable) => DeferAsync(0, _ => durable());

    public void Delete(long throughNumber) => DeleteMessages(throughNumber);

    protected override void OnRecover(object message)
    {
        if (message is ReplicaEvent recorded)
        {
            _history.Add(recorded, LastSequenceNr);
        }
        else if (message is RecoveryCompleted)
        {
            ulong incarnation = _history.Incarnation + 1;
            PersistAsync(new IncarnationBegan(incarnation, "a test"), _ => _fence.Count(() =>
            {
                _incarnation = incarnation;
                _journal = new PersistentStream(_history, incarnation, this, _fence);
                _found = _journal.Replay(_stream);
                _asker.Tell(_found);
            }));
        }
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Find when _found is null:
                _asker = Sender;
                break;
            case Find:
                Sender.Tell(_found);
                break;
            case Run run:
                Sender.Tell((object?)Record.Exception(() => run.Action(_journal!)) ?? "done");
                break;
            case StreamSeen { Later: null, HasGap: false } seen:
                _fence.Seen(seen.IsWhole);
                break;
            default:
                // Whoever finds another one, or cannot look, is silent; the suite gives up waiting for him.
                break;
        }
    }
}

/// <summary>Persistent actors as a journal of many streams, for the suite that journals pass. A further replay comes from a new actor, and so from the database.</summary>
internal sealed class ActorJournal(ActorSystem system) : IJournal, IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly SortedDictionary<JournalStreamId, IActorRef> _actors = [];
    private bool _isClosed;

    public IReadOnlyList<JournalStreamId> Streams => [.. _actors.Keys];

    public int MaxAppendBytes => 16 * 1024 * 1024;

    public JournalReplay Replay(JournalStreamId stream)
    {
        if (_actors.Remove(stream, out IActorRef? former))
        {
            Settle(former, stream);
            Assert.True(former.GracefulStop(Patience).GetAwaiter().GetResult());
        }

        IActorRef actor = system.ActorOf(Props.Create(() => new StreamActor(stream)));
        _actors.Add(stream, actor);
        return actor.Ask<JournalReplay>(new StreamActor.Find(), Patience).GetAwaiter().GetResult();
    }

    public void Append(JournalStreamId stream, JournalSequence first, IReadOnlyList<JournalRecord> records, PersistTicket ticket, IJournalCallback callback) =>
        Run(stream, journal => journal.Append(stream, first, records, ticket, callback));

    public void DeleteThrough(JournalStreamId stream, JournalSequence through) => Run(stream, journal => journal.DeleteThrough(stream, through));

    public void Dispose()
    {
        _isClosed = true;
        foreach ((JournalStreamId stream, IActorRef actor) in _actors)
        {
            Settle(actor, stream);
        }

        system.Terminate().GetAwaiter().GetResult();
    }

    /// <summary>Waits for what is on its way to the journal.</summary>
    private static void Settle(IActorRef actor, JournalStreamId stream)
    {
        var outcomes = new Outcomes();
        JournalSequence next = default;
        actor.Ask<object>(new StreamActor.Run(journal => next = ((PersistentStream)journal).Next), Patience).GetAwaiter().GetResult();
        actor.Ask<object>(new StreamActor.Run(journal => journal.Append(stream, next, [], default, outcomes)), Patience).GetAwaiter().GetResult();
        outcomes.WaitFor(1);
    }

    private void Run(JournalStreamId stream, Action<IJournal> action)
    {
        ObjectDisposedException.ThrowIf(_isClosed, this);
        Core.Invariant.Require(_actors.TryGetValue(stream, out IActorRef? actor), "JournalReplayedFirst", "the stream was not replayed");
        if (actor!.Ask<object>(new StreamActor.Run(action), Patience).GetAwaiter().GetResult() is Exception fault)
        {
            throw fault;
        }
    }
}
