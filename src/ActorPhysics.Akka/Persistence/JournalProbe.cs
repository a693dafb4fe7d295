using System.Collections.Immutable;
using ActorPhysics.Akka.Configuration;
using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Persistence;

/// <summary>The configured journal cannot keep replicas: it would let two of one kind write at the same time, or does not work.</summary>
public sealed class JournalUnfitException(string message) : Exception(message);

/// <summary>
/// Tries at start whether the journal refuses a second message of a number: all fencing rests on that. A journal that refuses everything proves nothing, so each
/// refusal counts only if the journal takes the next number right after it. Tells its parent <see cref="Fit"/>, or the exception as a <see cref="Status.Failure"/>,
/// and ends.
/// </summary>
internal sealed class JournalProbe : UntypedActor
{
    // A failure that came and went could be taken for a refusal once, hardly twice with a message taken in between.
    private const int Refusals = 2;

    // Another system of the same node may be trying the journal under the same name.
    private const int MostAttempts = 5;

    private readonly string _persistenceId;
    private readonly IActorRef _journal;
    private readonly string _name;
    private Step _step;
    private long _taken;
    private int _refusals;
    private int _attempts;
    private int _writes;

    public JournalProbe(string persistenceId, string plugin)
    {
        _persistenceId = persistenceId;
        _journal = global::Akka.Persistence.Persistence.Instance.Apply(Context.System).JournalFor(plugin);
        _name = plugin;
    }

    private enum Step
    {
        /// <summary>A number that nobody has: the journal must take it.</summary>
        Next,

        /// <summary>The number that it took last: it must not.</summary>
        Again,
    }

    /// <summary>The journal will do.</summary>
    internal sealed class Fit : INoSerializationVerificationNeeded
    {
        public static Fit Instance { get; } = new();
    }

    public static string IdOf(PhysicsSettings settings) => $"actorphysics/{settings.Cluster}/{settings.Node}/probe";

    protected override void PreStart() => Begin();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RecoverySuccess success:
                _taken = success.HighestSequenceNr;
                Write(Step.Next);
                break;
            case WriteMessageSuccess when _step == Step.Next:
                _taken++;
                OnTaken();
                break;
            case WriteMessageSuccess:
                Refuse("took two messages of one number: of two systems that believe to be one node both could write. Use one with a unique key over persistence id and sequence number, such as Akka.Persistence.Sql");
                break;
            case WriteMessageFailure or WriteMessageRejected when _step == Step.Again:
                _refusals++;
                Write(Step.Next);
                break;
            case ReplayMessagesFailure { Cause: PhysicsConfigurationException mistake }:
                End(new Status.Failure(mistake));
                break;
            case WriteMessageFailure or WriteMessageRejected or ReplayMessagesFailure when _attempts < MostAttempts:
                Begin();
                break;
            case WriteMessageFailure failure:
                Refuse($"cannot be written: {failure.Cause.Message}");
                break;
            case WriteMessageRejected rejected:
                Refuse($"refuses this library's messages: {rejected.Cause.Message}");
                break;
            case ReplayMessagesFailure failure:
                Refuse($"cannot be read: {failure.Cause.Message}");
                break;
            default:
                break;
        }
    }

    private void Begin()
    {
        _attempts++;
        _refusals = 0;
        _journal.Tell(new ReplayMessages(1, 0, 0, _persistenceId, Self));
    }

    private void OnTaken()
    {
        if (_refusals < Refusals)
        {
            Write(Step.Again);
            return;
        }

        _journal.Tell(new DeleteMessagesTo(_persistenceId, _taken, Self));
        End(Fit.Instance);
    }

    private void Write(Step step)
    {
        _step = step;
        _writes++;
        long number = step == Step.Next ? _taken + 1 : _taken;
        var message = new Persistent(new IncarnationBegan(0, "a probe"), number, _persistenceId, writerGuid: $"{_writes}", sender: ActorRefs.NoSender);
        _journal.Tell(new WriteMessages([new AtomicWrite(ImmutableList.Create<IPersistentRepresentation>(message))], Self, actorInstanceId: _writes));
    }

    private void Refuse(string reason) => End(new Status.Failure(new JournalUnfitException($"The journal '{_name}' {reason}.")));

    private void End(object outcome)
    {
        Context.Parent.Tell(outcome);
        Context.Stop(Self);
    }
}
