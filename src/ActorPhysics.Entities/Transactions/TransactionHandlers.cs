using ActorPhysics.Client;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>Runs the handlers of one attempt of a transaction, each within its time limit. Thread-safe.</summary>
internal sealed class TransactionHandlers(EntityClient entities, Flow body)
{
    private static readonly TimeSpan BlockedPollInterval = TimeSpan.FromMilliseconds(20);

    private readonly List<(Flow Flow, Message Message)> _running = [];

    private FlowHost Host => entities.Services.Flows;

    public InvalidOperationException Ended() =>
        new(body.WasGivenUp ? Flow.GivenUpMessage : "The transaction has ended. Use its handles only inside its body, and await every call.");

    public async Task<HandlerResult> RunAsync(
        EntityTransaction transaction, Flow flow, EntityType type, EntityCopy copy, StoredState state, Message message)
    {
        // A handler's call is trusted as its message is.
        HandlerServices services = entities.Services with
        {
            Flow = flow,
            Enclosing = transaction,
            Cause = transaction.Outer is null ? HandlerCause.Client : HandlerCause.Message,
            Source = new WorkSource(HasIds: true),
            WaitEnds = copy.Row!.WaitEnds,
        };
        (Outcome outcome, StoredState after) = await RunAsync(services, type, state, message).ConfigureAwait(false);
        GainedValue[] gained = UniqueValues.GainedBy(type, state.Bytes, after.Bytes);
        Task<UniqueClaim[]> search =
            UniqueValues.ClaimAsync(entities.Caller, type, copy.Key, gained, transaction.Loads.Deadline.Remaining);
        return new HandlerResult(outcome, after, await transaction.ReadOuterAsync(search).ConfigureAwait(false));
    }

    private async ValueTask<(Outcome Outcome, StoredState After)> RunAsync(
        HandlerServices services, EntityType type, StoredState state, Message message)
    {
        Flow flow = services.Flow!;
        ByteString key = flow.Entity!;

        // The handler may block the body's own thread, so its limit ends the whole body. A shorter timeout does that anyway.
        TimeSpan longest = entities.Caller.AllowBreakpoints(HandlerRun.Limit);
#pragma warning disable MA0042 // DisposeAsync waits for the callback, and this method may continue inside it.
        using ITimer? limit = TimeLimit.Finite(entities.Timeout) > longest
            ? entities.Caller.Clock.CreateTimer(_ => AbandonBody(), state: null, longest, Timeout.InfiniteTimeSpan)
            : null;
#pragma warning restore MA0042

        // An earlier attempt may have been given up a moment ago, with a handler that is merely slow.
        while (entities.Crashes.Blocked.HoldsBack(key, message, state.Bytes) && !body.HasEnded)
        {
            await entities.Caller.Runtime.DelayAsync(BlockedPollInterval, entities.Caller.Clock, CancellationToken.None).ConfigureAwait(false);
            await Host.SwitchThread();
        }

        lock (_running)
        {
            _running.Add(body.HasEnded ? throw Ended() : (flow, message));
        }

        try
        {
            ValueTask<(Outcome, StoredState)> HandleAsync() => type.RunAsync(type.IdOf(key), state, message, services);
            return await (
                entities.Caller.Meter?.MeasureAsync(key, message, entities.Caller.Clock, HandleAsync) ?? HandleAsync()).ConfigureAwait(false);
        }
        catch (Exception fault)
            when (fault is not (RefusedException or EntityException) && fault != flow.Transaction?.ReadFault)
        {
            throw Failed(fault);
        }
        finally
        {
            lock (_running)
            {
                _running.Remove((flow, message));
            }

            // Whatever the handler has made of it, the transaction fails as for any other read.
            state.Items?.ThrowIfReadFailed();
        }
    }

    /// <summary>Gives up the handlers that have outlasted the body.</summary>
    public void AbandonAll()
    {
        (Flow Flow, Message Message)[] running;
        lock (_running)
        {
            running = [.. _running];
        }

        foreach ((Flow flow, Message message) in running)
        {
            entities.Crashes.Blocked.Abandon(flow, message, Ended());
        }
    }

    private void AbandonBody() => body.Abandon(Failed(HandlerRun.TimedOut()));

    private static EntityException Failed(Exception fault) => new(EntityFailure.HandlerFailed, Outcomes.ReplyOf(fault).Reason, fault);
}
