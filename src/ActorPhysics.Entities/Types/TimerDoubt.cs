using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Types;

/// <summary>What the skipped periods of a timer mean for its present firing. <c>default</c> is that of a timer without any.</summary>
/// <param name="LengthMs">How much of the lost history the timer has yet to make up for; 0 unless the firing is in doubt.</param>
/// <param name="MadeUpThrough">The skipped time for which this firing stands.</param>
/// <param name="AddsSkipped">Whether the firing itself skips such times.</param>
internal readonly record struct TimerDoubt(ulong LengthMs, ulong MadeUpThrough, bool AddsSkipped)
{
    /// <param name="handler">Null for an expiry.</param>
    public static bool MaySkip(string timer, Handler? handler) => IsOfRuntime(timer) || handler?.MayRunTwice != false;

    public static bool IsOfRuntime(string timer) =>
        timer is HandlerContext.Expiry or StepRunner.DelayTimer or StepRunner.CheckTimer or StepSignal.Watch;

    /// <summary>Marks the work whose ids derive from the firing, unless the timer's message has <see cref="MaySkipPeriodsAttribute"/>.</summary>
    /// <param name="handler">Null for an expiry.</param>
    public void ApplyTo(Outcome outcome, string timer, Handler? handler)
    {
        if (LengthMs == 0 || MaySkip(timer, handler))
        {
            outcome.MadeUpThrough = MadeUpThrough == 0 ? 0 : EntityRequests.MaxTime;
            return;
        }

        outcome.MadeUpThrough = MadeUpThrough;
        outcome.AddsSkipped = AddsSkipped;
        foreach (Send send in SendLabels.In(outcome).Where(IsOfFiring))
        {
            KeyDoubts.Mark(send, KeyDoubt.Order, LengthMs);
            outcome.SkipsPeriods = true;
        }

        // A timer that sets itself again takes the periods over instead, so that an operator can end its doubt.
        foreach (TimerRow other in outcome.Timers.Where(each => IsOfFiring(each) && each.Name != timer))
        {
            KeyDoubts.Mark(other, KeyDoubt.Order, LengthMs);
            outcome.SkipsPeriods = true;
        }
    }

    /// <summary>The work of a step or a job has a cause of its own, and so keeps its ids whichever firing leads to it.</summary>
    private static bool IsOfFiring(Send send) => send is { HasCancel: false, Cause.IsEmpty: true } && !StepSignal.IsName(send.Message.Name);

    private static bool IsOfFiring(TimerRow timer) => timer is { Message: not null, Cause.IsEmpty: true } && !IsOfRuntime(timer.Name);
}
