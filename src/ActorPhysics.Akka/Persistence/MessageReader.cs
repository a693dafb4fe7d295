using ActorPhysics.Nodes.Replicas.Ports;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Reads a range of a replica's messages from the journal plugin, beside its persistent actor.</summary>
internal sealed class MessageReader(ActorSystem system, string pluginId, string persistenceId)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan StopCheckInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The appends by message number. Blocks.</summary>
    /// <exception cref="JournalUnavailableException">The plugin failed or did not answer, or the system stops.</exception>
    public Dictionary<long, RecordsAppended> Read(long first, long last)
    {
        try
        {
            IActorRef journal = global::Akka.Persistence.Persistence.Instance.Apply(system).JournalFor(pluginId);
            var collector = new Collector(((ExtendedActorSystem)system).Provider);
            journal.Tell(new ReplayMessages(first, last, last - first + 1, persistenceId, collector), collector);
            for (TimeSpan waited = TimeSpan.Zero; Task.WaitAny([collector.Result], StopCheckInterval) < 0; waited += StopCheckInterval)
            {
                if (waited >= Timeout || journal is ActorRefWithCell { Underlying.IsTerminated: true })
                {
                    throw new TimeoutException("The journal has not answered.");
                }
            }

            return collector.Result.GetAwaiter().GetResult();
        }
        catch (Exception fault)
        {
            string reason = $"{persistenceId}: messages {first} to {last} could not be read: {fault.Message}";
            system.Log.Warning("{0}", reason);
            throw new JournalUnavailableException(reason, fault);
        }
    }

    /// <summary>Takes the replies on the journal's thread, one at a time. An actor would need the thread pool to start.</summary>
    private sealed class Collector(IActorRefProvider provider) : MinimalActorRef
    {
        private readonly Dictionary<long, RecordsAppended> _messages = [];
        private readonly TaskCompletionSource<Dictionary<long, RecordsAppended>> _result = new();

        public Task<Dictionary<long, RecordsAppended>> Result => _result.Task;

        public override ActorPath Path { get; } = provider.TempPath();

        public override IActorRefProvider Provider => provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            switch (message)
            {
                case ReplayedMessage { Persistent: { Payload: RecordsAppended appended, SequenceNr: var number } }:
                    _messages[number] = appended;
                    break;
                case RecoverySuccess:
                    _result.TrySetResult(_messages);
                    break;
                case ReplayMessagesFailure failure:
                    _result.TrySetException(failure.Cause);
                    break;
                default:
                    break;
            }
        }
    }
}
