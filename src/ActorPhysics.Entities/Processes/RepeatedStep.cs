using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Processes;

/// <summary>Is made before a step that may have run in a lost history. What the handler has done until then gets no mark.</summary>
/// <param name="doubt">None if the step had the same ids then.</param>
/// <param name="lengthMs">For how long the former cluster may have gone on after that step.</param>
internal sealed class RepeatedStep(Outcome outcome, KeyDoubt doubt, ulong lengthMs)
{
    private readonly HashSet<object> _certain = new([.. SendLabels.In(outcome), .. outcome.Timers], ReferenceEqualityComparer.Instance);

    public void MarkLaterWork()
    {
        foreach (Send send in SendLabels.In(outcome).Where(send => !send.HasCancel && !_certain.Contains(send)))
        {
            KeyDoubts.Mark(send, doubt, lengthMs);
        }

        foreach (TimerRow timer in outcome.Timers.Where(timer => timer.Message is not null && !_certain.Contains(timer)))
        {
            timer.HeadStartMs = HeadStart.InDoubt(doubt, lengthMs);
        }
    }
}
