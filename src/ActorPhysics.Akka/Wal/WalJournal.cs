using ActorPhysics.Akka.Persistence;
using ActorPhysics.Nodes.Replicas.Runtime;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace ActorPhysics.Akka.Wal;

/// <summary>
/// The Akka.Persistence journal plugin on the node's write-ahead log. It runs on the replicas' thread and never blocks: the log's own thread writes the
/// events of all replicas with one fsync, and replays run in the background.
/// </summary>
internal sealed class WalJournal : WriteJournalBase
{
    private readonly Dictionary<string, WalStream> _streams = new(StringComparer.Ordinal);
    private readonly WorkThreads _readers = new("log replays", maxThreads: 2);

    protected override bool Receive(object message)
    {
        switch (message)
        {
            case WriteMessages request:
                Write(request);
                return true;
            case WalStream.AppendEnded ended:
                ended.Stream.OnAppendEnded(ended);
                return true;
            case ReplayMessages request:
                Attempt(() => StreamOf(request.PersistenceId).Replay(request), failure => request.PersistentActor.Tell(new ReplayMessagesFailure(failure)));
                return true;
            case DeleteMessagesTo request:
                Attempt(() => StreamOf(request.PersistenceId).Delete(request), failure => request.PersistentActor.Tell(new DeleteMessagesFailure(failure, request.ToSequenceNr)));
                return true;
            default:
                return false;
        }
    }

    /// <summary>A restart of this actor would forget the writes in flight.</summary>
    private static void Attempt(Action action, Action<Exception> failed)
    {
        try
        {
            action();
        }
        catch (Exception failure)
        {
            failed(failure);
        }
    }

    private void Write(WriteMessages request)
    {
        if (request.Events() is [var first, ..] events)
        {
            Attempt(() => StreamOf(first.PersistenceId).Write(request, events), request.Reply);
        }
        else
        {
            request.Reply(failure: null);
        }
    }

    private WalStream StreamOf(string persistenceId)
    {
        if (!_streams.TryGetValue(persistenceId, out WalStream? stream))
        {
            WalStore store = WalStore.Of(Context.System) ?? throw new NotSupportedException($"{WalSettings.Plugin} works only as actorphysics.persistence.journal.");
            _streams.Add(persistenceId, stream = new WalStream(store, WalFormat.StreamOf(persistenceId), Self, _readers));
        }

        return stream;
    }
}
