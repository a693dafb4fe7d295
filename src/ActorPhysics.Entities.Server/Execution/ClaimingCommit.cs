using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>Commits an outcome that takes unique values, in one transaction with their locks.</summary>
internal static class ClaimingCommit
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <param name="answer">Is called on the shard's loop, with what the replica would have answered to the commit alone.</param>
    public static async Task RunAsync(EntityShard shard, EntityRequest request, UniqueClaim[] claims, Action<PeerAnswer> answer)
    {
        List<TransactionStep> steps =
            [UniqueValues.StepOf(request.Key, request.Commit), .. UniqueValues.StepsOfLocks(claims, shard.Runtime.NewVersion)];
        try
        {
            TransactionOutcome outcome = await shard.Runtime.Claims.CommitAsync(steps, Timeout).ConfigureAwait(false);
            shard.Post(() => Conclude(shard, request, outcome, answer));
        }
        catch (Exception fault)
        {
            shard.Post(() => answer(PeerAnswer.Failed(ResponseOutcome.Unknown, fault.Message)));
        }
    }

    private static PeerAnswer AnswerOf(Verdict verdict) => new(ResponseOutcome.Ok, new[] { (byte)verdict }, "");

    private static void Conclude(EntityShard shard, EntityRequest request, TransactionOutcome outcome, Action<PeerAnswer> answer)
    {
        if (outcome.Fate != TransactionFate.Aborted)
        {
            answer(outcome.IsCommitted ? AnswerOf(Verdict.Done) : PeerAnswer.Failed(ResponseOutcome.Unknown, outcome.Detail));
        }
        else if (outcome.Reason == AbortReason.Refused)
        {
            answer(PeerAnswer.Failed(ResponseOutcome.Refused, outcome.Detail));
        }
        else
        {
            // An abort does not say whether the call's timer is gone. If nothing is wrong here, a lock has changed.
            var check = new EntityRequest { Key = request.Key, Check = request.Commit };
            shard.Ask(check, own => answer(own is { IsDone: true, Result.Span: [(byte)Verdict.Done] } ? AnswerOf(Verdict.Conflict) : own));
        }
    }
}
