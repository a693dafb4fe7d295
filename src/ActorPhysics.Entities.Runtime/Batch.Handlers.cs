using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Runtime;

/// <summary>Runs one call's handler, and runs it again at other times if it repeats work and has read the clock.</summary>
internal sealed partial class Batch
{
    private ValueTask<(Outcome Outcome, StoredState After)> HandleAsync(Handling handling)
    {
        (PendingCall call, Flow flow) = _running;
        HandlerServices services = handling.Services.Source.MayRepeat
            ? handling.Services with { Flow = flow, Time = new WatchedClock(runtime.Services.Time, flow) }
            : handling.Services;
        return handling.Type.RunAsync(handling.Type.IdOf(owner.Key), handling.State, call.Call.Message, services, now: handling.Now);
    }

    private async ValueTask CheckClockAsync(Outcome outcome, Handling handling)
    {
        Message message = _running.Call.Call.Message;
        (EntityType known, _, HandlerServices services, _) = handling;
        if (_running.Flow.HasReadTime)
        {
            ClockEffect effect = await ClockDoubts.MarkAsync(outcome, message, services.Source, known, shift => RunShiftedAsync(handling, shift))
                .ConfigureAwait(false);
            runtime.Types.ClockWarnings.Check(outcome, known, message.Name, effect, services.Flows.Logger);
        }

        runtime.Types.ClockWarnings.CheckOtherClocks(outcome, known, message.Name, UnwatchedClocks.MayBeReadBy, services.Flows.Logger);
    }

    /// <inheritdoc cref="ClockDoubts.ShiftedRun"/>
    private async ValueTask<Outcome> RunShiftedAsync(Handling handling, TimeSpan shift)
    {
        // The run before may have ended on the loop.
        await new HandlerThread(this);
        (PendingCall call, Flow before) = _running;
        _running = new Attempt(call, new Flow(runtime.Services.Flows, owner.Key) { ClockShift = shift, HasUsedClient = before.HasUsedClient });
        try
        {
            RequireNotStuck(call);
            return (await HandleAsync(handling).ConfigureAwait(false)).Outcome;
        }
        catch (Exception) when (!call.IsStuck)
        {
            return new Outcome();
        }
    }

    /// <summary>What the running call's handler is given.</summary>
    private readonly record struct Handling(EntityType Type, StoredState State, HandlerServices Services, DateTimeOffset Now);
}
