using ActorPhysics.Entities.Machine;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Processes;

/// <summary>Is made before a step whose ids are in doubt. What the handler has done until then keeps its ids.</summary>
/// <param name="lengthMs">For how long the former cluster may have gone on after that step.</param>
internal sealed class StepDoubt(Outcome outcome, ulong lengthMs)
{
    private readonly HashSet<object> _certain = new([.. KeyDoubts.SendsOf(outcome), .. outcome.Timers], ReferenceEqualityComparer.Instance);

    public void MarkLaterWork()
    {
        foreach (Send send in KeyDoubts.SendsOf(outcome).Where(send => !send.HasCancel && !_certain.Contains(send)))
        {
            KeyDoubts.Mark(send, KeyDoubt.Release, lengthMs);
        }

        foreach (TimerRow timer in outcome.Timers.Where(timer => timer.Message is not null && !_certain.Contains(timer)))
        {
            timer.HeadStartMs = HeadStart.InDoubt(KeyDoubt.Release, lengthMs);
        }
    }
}
