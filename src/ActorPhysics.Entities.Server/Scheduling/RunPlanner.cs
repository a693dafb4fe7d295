using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>Decides how many messages travel with the head of a lane. See docs/design/delivery.md.</summary>
internal sealed class RunPlanner
{
    private const int FollowersPerSlot = 8;
    private const int MaxLimits = 1024;

    // About what a message's origin adds to its request.
    private const int OverheadBytes = 128;

    private readonly List<Attempt> _runs = [];

    // For each receiver that has lately left followers unhandled: how many it gets.
    private readonly Dictionary<ByteString, int> _limits = [];

    public void AddFollowers(ShardView view, Attempt head, int slots)
    {
        if (head.Row.Run is not { } run || !MayLead(head) || !MayShareRequest(head) || IsUrgent(view, head.Item))
        {
            return;
        }

        // A slow run has given its slot back, and so its share.
        _runs.RemoveAll(static each => each.Stage != AttemptStage.Running);
        int share = (int)Math.Clamp((long)slots * FollowersPerSlot, EntityRequests.MaxRunLength, int.MaxValue);
        int most = Math.Min(share - _runs.Sum(static each => each.Followers.Count), _limits.GetValueOrDefault(head.Item.Call.Key, share));
        int bytes = BytesOf(head);
        List<Attempt> followers = [];
        for (ulong position = head.Item.Position + 1; position < run.End && followers.Count < most; position++)
        {
            if (FollowerAt(view, head, position) is not { } next || !MayShareRequest(next)
                || (bytes += BytesOf(next)) > view.MaxRunBytes)
            {
                break;
            }

            followers.Add(next);
            if (IsUrgent(view, next.Item))
            {
                break;
            }
        }

        head.Followers = followers;
        _runs.Add(head);
    }

    /// <summary>A crowded or slow receiver would otherwise get the same followers with every head.</summary>
    public void End(Attempt head, int handled)
    {
        _runs.Remove(head);
        ByteString receiver = head.Item.Call.Key;
        int limit = handled < head.Followers.Count ? handled + 1 : 4 * _limits.GetValueOrDefault(receiver, EntityRequests.MaxRunLength);
        if (limit >= EntityRequests.MaxRunLength)
        {
            _limits.Remove(receiver);
            return;
        }

        if (_limits.Count == MaxLimits)
        {
            _limits.Clear();
        }

        _limits[receiver] = limit;
    }

    /// <summary>A follower's handler may hang in the head's batch, so the head must have enough attempts left to outlast that.</summary>
    private static bool MayLead(Attempt head) =>
        head is { Row.State: LaneState.Ready, Policy.RatePerSecond: null, StaysInside: false, Item.ReleasedAt: 0 }
        && (head.Policy.MostAttempts - 1.0) * head.Policy.Timeout.TotalSeconds >= HandlerRun.Limit.TotalSeconds;

    /// <summary>A job's message to itself must keep its turn behind the job's batch.</summary>
    private static bool MayShareRequest(Attempt message) =>
        message.Item is { UnsentSince: 0, Call: { Origin: null } call } && !EntityEnvelope.IsInternal(call.Key.Span)
        && !JobMessages.IsHold(call.Message) && !JobMessages.IsContinuation(call.Message);

    /// <summary>Whether a question could miss its deadline, or lose to its step's other waits, if its reply waited for followers.</summary>
    private static bool IsUrgent(ShardView view, OwedItem message)
    {
        ulong soon = view.Time.UnixMilliseconds + (2 * (ulong)HandlerRun.Limit.TotalMilliseconds);
        return Questions.IsQuestion(message) && (message.Call.Message.StepTag != 0 || (message.Deadline != 0 && message.Deadline <= soon));
    }

    private static int BytesOf(Attempt message) => message.Item.Call.CalculateSize() + message.Lane.Length + OverheadBytes;

    private static Attempt? FollowerAt(ShardView view, Attempt head, ulong position)
    {
        if (view.Tables.Find(OwedKeys.Item(head.Lane.Span, position), OwedItem.Parser) is not { HeldAs.IsEmpty: true } item)
        {
            return null;
        }

        item.SentAt = LaneRuns.SentAtOf(head.Row.Run, item);
        var row = new LaneRow { Head = item, Fence = head.Row.Fence };
        return new Attempt(head.Lane, row, head.Policy, view) { IsLocal = head.IsLocal };
    }
}
