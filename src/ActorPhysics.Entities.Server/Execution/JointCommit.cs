using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// Commits or checks a batch in one transaction with the locks of its unique values, and the entities that its
/// handlers have called.
/// </summary>
/// <param name="answer">
/// Is called on the shard's loop, with what the replica would have answered to the request alone.
/// </param>
internal sealed class JointCommit(EntityShard shard, EntityRequest request, Action<PeerAnswer> answer)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private EntityRuntime Runtime => shard.Runtime;

    /// <param name="others">Null if the handlers have called nobody.</param>
    public async Task RunAsync(UniqueClaim[] claims, Offer? others)
    {
        try
        {
            // An entity that exists has kept its version for as long as its check finds that.
            if (others is not null && request.Check is { ExpectedVersion: not 0 }
                && await Runtime.Claims.RunAsync(caller => TryConfirmAsync(caller, others)).ConfigureAwait(false))
            {
                shard.Post(() => shard.Ask(request, answer));
                return;
            }

            List<TransactionStep> steps =
            [
                request.Commit is null ? EntitySteps.Expect(request) : EntitySteps.Commit(request.Key, request.Commit),
                .. UniqueValues.StepsOfLocks(claims, Runtime.NewVersion),
                .. others?.ToSteps(Runtime.Caller.Runtime) ?? [],
            ];
            TransactionOutcome outcome = await Runtime.Claims.CommitAsync(steps, Timeout).ConfigureAwait(false);
            shard.Post(() => Conclude(outcome));
        }
        catch (Exception fault)
        {
            ResponseOutcome failure = fault is RequestRefusedException { Outcome: ResponseOutcome.TooLarge }
                ? ResponseOutcome.TooLarge
                : ResponseOutcome.Unknown;
            shard.Post(() => answer(PeerAnswer.Failed(failure, fault.Message)));
        }
    }

    private static PeerAnswer AnswerOf(Verdict verdict) => new(ResponseOutcome.Ok, new[] { (byte)verdict }, "");

    private static async Task<bool> TryConfirmAsync(EntityCaller caller, Offer others) =>
        others.Copies is not [{ Commit.ExpectedVersion: 0 }] && await others
            .TryConfirmAsync(caller, new TimeLimit(caller.Clock, Timeout), CancellationToken.None)
            .ConfigureAwait(false) is true;

    private void Conclude(TransactionOutcome outcome)
    {
        if (outcome.Fate != TransactionFate.Aborted)
        {
            answer(outcome.IsCommitted ? AnswerOf(Verdict.Done)
                : PeerAnswer.Failed(ResponseOutcome.Unknown, outcome.Detail));
        }
        else if (outcome.Reason == AbortReason.Refused)
        {
            answer(PeerAnswer.Failed(ResponseOutcome.Refused, outcome.Detail));
        }
        else
        {
            // An abort does not say whether the call's timer is gone. If nothing is wrong here, another entity has
            // changed.
            var check = new EntityRequest { Key = request.Key, Check = request.Commit ?? request.Check };
            shard.Ask(check, own =>
                answer(own is { IsDone: true, Result.Span: [(byte)Verdict.Done] } ? AnswerOf(Verdict.Conflict) : own));
        }
    }
}
