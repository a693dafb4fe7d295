using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Persistence;

/// <summary>What follows a replica's last known message in the journal. Its own next messages may be there already.</summary>
/// <param name="Later">The first event of a later incarnation; null when none was found.</param>
/// <param name="HasGap">Whether a message is missing there: nobody but a later incarnation deletes what follows ours.</param>
/// <param name="IsWhole">False when more was there than one look reads.</param>
internal sealed record StreamSeen(ReplicaEvent? Later, bool HasGap, bool IsWhole) : INoSerializationVerificationNeeded;

/// <summary>The journal could not be read, or said nothing. The reader has ended: answers that come after all are nobody's.</summary>
internal sealed record StreamUnreadable(string Reason) : INoSerializationVerificationNeeded;

/// <summary>
/// Reads what stands behind a replica's last message in the journal, for its <see cref="JournalFence"/>; tells its parent. One look at a time. The first look that fails is
/// the last one, and is told of when the beat comes, so that nobody who tries again does it in a rush.
/// </summary>
/// <param name="beat">A look may take one to two of them.</param>
/// <param name="sqlite">Tried before the plugin; null for a journal that is no SQLite file.</param>
internal sealed class JournalReader(IActorRef journal, string persistenceId, TimeSpan beat, SqliteFenceCheck? sqlite) : UntypedActor, IWithTimers
{
    private const int MostMessages = 256;

    private static readonly TimeSpan TakeoverPause = TimeSpan.FromMilliseconds(500);

    private Look _look = new(0, 0);
    private bool _isLooking;
    private string? _trouble;
    private ReplicaEvent? _later;
    private int _read;

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Look behind this message.</summary>
    /// <param name="Incarnation">That of the asker; 0 while it is not known to be the only one of its number: then whatever is there is somebody else's.</param>
    internal sealed record Look(long AfterNumber, ulong Incarnation, bool WasDelayed = false) : INoSerializationVerificationNeeded;

    /// <summary>Time has passed since this look was under way.</summary>
    private sealed record Beat(Look Then) : INoSerializationVerificationNeeded;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Look { WasDelayed: false } look when sqlite?.IsSuccessorStarting() == true:
                // A successor must read the journal and append to it between two of our writes. Delayed acknowledgements leave it that gap.
                Timers.StartSingleTimer(nameof(Look), look with { WasDelayed = true }, TakeoverPause);
                break;
            case Look look when sqlite?.Confirms(look) == true:
                Context.Parent.Tell(new StreamSeen(Later: null, HasGap: false, IsWhole: true));
                break;
            case Look look:
                (_look, _isLooking, _later, _read) = (look, true, null, 0);
                Watch();
                journal.Tell(new ReplayMessages(look.AfterNumber + 1, long.MaxValue, MostMessages, persistenceId, Self));
                break;
            case ReplayedMessage replayed:
                _read++;
                _later ??= replayed.Persistent.Payload is ReplicaEvent recorded && recorded.Incarnation > _look.Incarnation ? recorded : null;
                break;
            case RecoverySuccess success:
                // The highest number was read before the messages: if a later incarnation had begun by then, one of its messages had that number, or a higher one than ours.
                bool isWhole = _read < MostMessages;
                _isLooking = false;
                Context.Parent.Tell(new StreamSeen(_later, HasGap: isWhole && success.HighestSequenceNr - _look.AfterNumber > _read, isWhole));
                break;
            case ReplayMessagesFailure failure:
                _trouble = failure.Cause.Message;
                break;
            case Beat last when _isLooking && (_trouble is not null || ReferenceEquals(last.Then, _look)):
                Context.Parent.Tell(new StreamUnreadable(_trouble ?? "the journal does not answer"));
                Context.Stop(Self);
                break;
            case Beat when _isLooking:
                Watch();
                break;
            case Beat:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Watch()
    {
        if (!Timers.IsTimerActive(nameof(Beat)))
        {
            Timers.StartSingleTimer(nameof(Beat), new Beat(_look), beat);
        }
    }
}
