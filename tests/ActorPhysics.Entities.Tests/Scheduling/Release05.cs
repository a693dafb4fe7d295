using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>Plays a leader of release 0.5.0, whose data a later release must restore and put back.</summary>
internal static class Release05
{
    /// <summary>Removes from a handler's outcome what that release did not write.</summary>
    public static void Write(Outcome outcome)
    {
        foreach (TimerRow timer in outcome.Timers)
        {
            timer.Cause = ByteString.Empty;
            timer.KeepsCause = false;
        }

        foreach (Send send in outcome.Sends.SelectMany(send => send.Questions.Append(send)))
        {
            send.Cause = ByteString.Empty;
            send.Firing = null;
            send.Subject = "";
            send.OutlastsErasure = false;
            send.IsIdempotent = false;
        }
    }
}
