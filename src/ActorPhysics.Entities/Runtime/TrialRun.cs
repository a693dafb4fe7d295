using ActorPhysics.Actors.Ports;
using ActorPhysics.Client;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Runtime;

/// <summary>
/// Runs one handler for the transaction of a client that has no entity code, on the state that the client has sent. It stores nothing, so it needs
/// no activation, and may be repeated. Used on the shard's loop.
/// </summary>
internal sealed class TrialRun(EntityShard shard, PendingCall call, int machineVersion) : ITimerTarget
{
    private readonly Flow _flow = new(shard.Runtime.Services.Flows, call.Call.Key);
    private TimerHandle _timeout;
    private bool _hasEnded;

    private EntityRuntime Runtime => shard.Runtime;

    private ByteString Key => call.Call.Key;

    private Trial Trial => call.Call.Trial;

    public void Start()
    {
        _timeout = shard.Loop.SetTimer(shard.Loop.Now + HandlerRun.Limit, this, tag: 0);
        Runtime.RunHandlers(() => _ = RunAsync());
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        End(FailureOf(HandlerRun.TimedOut()));
        Runtime.Services.Flows.Blocked.Abandon(_flow, Trial.Message, HandlerRun.TimedOut());
    }

    private static PeerAnswer AnswerOf(TrialResult result) => new(ResponseOutcome.Ok, EntityRequests.Encode(result), "");

    private static PeerAnswer FailureOf(Exception fault) => AnswerOf(new TrialResult { Outcome = new Outcome { Reply = Outcomes.ReplyOf(fault) } });

    private async Task RunAsync()
    {
        EntityItems items = EntityItems.Of(Trial.Collections, Trial.Version, read => EntityCopy.ReadItemsAsync(Runtime.Caller, Key, read));
        PeerAnswer answer;
        try
        {
            answer = await HandleAsync(items).ConfigureAwait(false);
        }
        catch (Exception fault)
        {
            answer = FailureOf(fault);
            Runtime.Log.Failure(Key, Trial.Message, items.HasFailedRead ? null : fault);
        }

        // Whatever the handler has made of it, the transaction fails as for any other read.
        answer = items.ReadFault switch
        {
            null => answer,
            EntityException changed => FailureOf(changed),
            { } unanswered => PeerAnswer.Failed(ResponseOutcome.Unavailable, unanswered.Message),
        };
        shard.Post(() => End(answer));
    }

    private async Task<PeerAnswer> HandleAsync(EntityItems items)
    {
        EntityType type = Runtime.Types.Find(Key.Span) ?? throw Runtime.Types.Unknown($"'{Key.ToStringUtf8()}'");
        if (Runtime.Services.Flows.Blocked.HoldsBack(Key, Trial.Message))
        {
            throw HandlerRun.StillBlocked();
        }

        var before = new StoredState(Trial.State, Items: items);
        ValueTask<(Outcome, StoredState)> RunHandlerAsync() =>
            type.RunAsync(type.IdOf(Key), before, Trial.Message, Runtime.Services with { Flow = _flow });
        (Outcome outcome, StoredState after) = await (
            Runtime.Caller.Meter?.MeasureAsync(Key, Trial.Message, Runtime.Caller.Clock, RunHandlerAsync) ?? RunHandlerAsync()).ConfigureAwait(false);
        var result = new TrialResult
        {
            Outcome = outcome,
            Declarations = type.NewCommit(expectedVersion: 0, machineVersion),
            Collections = { outcome.Collections.Count == 0 ? [] : after.Items?.ToStates() ?? [] },
        };
        try
        {
            GainedValue[] gained = UniqueValues.GainedBy(type, before.Bytes, after.Bytes);
            result.Claims.AddRange(await UniqueValues.ClaimAsync(Runtime.Caller, type, Key, gained, UniqueValues.Timeout).ConfigureAwait(false));
            return AnswerOf(result);
        }
        catch (RequestException unanswered)
        {
            return PeerAnswer.Failed(ResponseOutcome.Unavailable, unanswered.Message);
        }
    }

    private void End(PeerAnswer answer)
    {
        if (!_hasEnded)
        {
            _hasEnded = true;
            shard.Loop.CancelTimer(_timeout);
            Runtime.Replies.Respond(call, answer);
        }
    }
}
