using ActorPhysics.Client;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>Runs one handler for the transaction of a client that has no entity code, on the state that the client has sent.</summary>
internal sealed class TrialRun(EntityShard shard, PendingCall call, int machineVersion, WaitEnds? ends)
    : UnqueuedRun<PeerAnswer>(shard, call, call.Call.Trial.Message)
{
    protected override PeerAnswer TimedOut => FailureOf(HandlerRun.TimedOut());

    private ByteString Key => Pending.Call.Key;

    private Trial Trial => Pending.Call.Trial;

    protected override async Task<PeerAnswer> RunAsync()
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
            LogFailure(items.HasFailedRead ? null : fault);
        }

        // Whatever the handler has made of it, the transaction fails as for any other read.
        return items.ReadFault switch
        {
            null => answer,
            EntityException changed => FailureOf(changed),
            { } unanswered => PeerAnswer.Failed(ResponseOutcome.Unavailable, unanswered.Message),
        };
    }

    protected override void Respond(PeerAnswer answer) => Runtime.Replies.Respond(Pending, answer);

    private static PeerAnswer AnswerOf(TrialResult result) => new(ResponseOutcome.Ok, EntityRequests.Encode(result), "");

    private static PeerAnswer FailureOf(Exception fault) => AnswerOf(new TrialResult { Outcome = new Outcome { Reply = Outcomes.ReplyOf(fault) } });

    private async Task<PeerAnswer> HandleAsync(EntityItems items)
    {
        EntityType type = Admit();
        var before = new StoredState(Trial.State, Items: items);
        ValueTask<(Outcome, StoredState)> RunHandlerAsync() =>
            type.RunAsync(type.IdOf(Key), before, Trial.Message, Runtime.Services with
            {
                Flow = Flow,
                Source = new WorkSource(HasIds: true),
                WaitEnds = ends,
            });
        (Outcome outcome, StoredState after) = await (
            Runtime.Caller.Meter?.MeasureAsync(Key, Trial.Message, Runtime.Caller.Clock, RunHandlerAsync) ?? RunHandlerAsync()).ConfigureAwait(false);
        outcome.FitSendsTo(machineVersion);
        var result = new TrialResult
        {
            Outcome = outcome,
            Declarations = type.NewCommit(expectedVersion: 0),
            Collections = { outcome.Collections.Count == 0 ? [] : after.Items?.ToStates() ?? [] },
        };
        try
        {
            GainedValue[] gained = UniqueValues.GainedBy(type, before.Bytes, after.Bytes);
            result.Claims.AddRange(await Runtime.Claims.ClaimAsync(type, Key, gained).ConfigureAwait(false));
            return AnswerOf(result);
        }
        catch (RequestException unanswered) when (unanswered is not EntityException)
        {
            return PeerAnswer.Failed(ResponseOutcome.Unavailable, unanswered.Message);
        }
    }
}
