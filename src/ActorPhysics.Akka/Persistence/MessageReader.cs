using ActorPhysics.Actors.Ports;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Reads a range of a replica's messages from the journal plugin, beside its persistent actor.</summary>
internal sealed class MessageReader(ActorSystem system, string pluginId, string persistenceId)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>The appends by message number. Blocks.</summary>
    /// <exception cref="JournalUnavailableException">The plugin failed or did not answer, or the system stops.</exception>
    public Dictionary<long, RecordsAppended> Read(long first, long last)
    {
        try
        {
            var result = new TaskCompletionSource<Dictionary<long, RecordsAppended>>(TaskCreationOptions.RunContinuationsAsynchronously);
            IActorRef journal = global::Akka.Persistence.Persistence.Instance.Apply(system).JournalFor(pluginId);
            IActorRef collector = system.ActorOf(Props.Create<Collector>(result).WithDeploy(Deploy.Local));
            try
            {
                journal.Tell(new ReplayMessages(first, last, last - first + 1, persistenceId, collector), collector);
                return result.Task.WaitAsync(Timeout).GetAwaiter().GetResult();
            }
            finally
            {
                system.Stop(collector);
            }
        }
        catch (Exception fault)
        {
            string reason = $"{persistenceId}: messages {first} to {last} could not be read: {fault.Message}";
            system.Log.Warning("{0}", reason);
            throw new JournalUnavailableException(reason, fault);
        }
    }

    internal sealed class Collector(TaskCompletionSource<Dictionary<long, RecordsAppended>> result) : UntypedActor
    {
        private readonly Dictionary<long, RecordsAppended> _messages = [];

        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case ReplayedMessage { Persistent: { Payload: RecordsAppended appended, SequenceNr: var number } }:
                    _messages[number] = appended;
                    break;
                case RecoverySuccess:
                    result.TrySetResult(_messages);
                    break;
                case ReplayMessagesFailure failure:
                    result.TrySetException(failure.Cause);
                    break;
                default:
                    break;
            }
        }

        protected override void PostStop() => result.TrySetCanceled();
    }
}
