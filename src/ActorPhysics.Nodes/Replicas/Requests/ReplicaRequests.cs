using System.Diagnostics.CodeAnalysis;
using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Nodes.Replicas.Levels;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Nodes.Replicas.Runtime;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Nodes.Replicas.Requests;

/// <summary>Why a request went no further than to the door of a replica.</summary>
/// <param name="Leader">Who could serve it; <c>default</c> when nobody else could, or is known.</param>
internal sealed record RequestRefusal(ResponseOutcome Outcome, string Detail, LeaderHint Leader = default)
{
    /// <summary>The response's result; see <see cref="ClientResponse.IsUndecodable"/>.</summary>
    public ReadOnlyMemory<byte> Result { get; init; }

    internal RefusalCode Code { get; init; }
}

/// <summary>
/// What every host does with a request for one of its replicas: it is read, refused when nobody could carry it out or who asks may not, and offered to the replica. On the loop.
/// </summary>
/// <param name="maxCommandBytes">The size of a command.</param>
/// <param name="knows">Whether a node can be reached from here.</param>
internal sealed class ReplicaRequests(int maxCommandBytes, Func<NodeId, bool> knows)
{
    /// <param name="token">The replica answers to it, if it takes the request.</param>
    /// <param name="isNode">Whether another node asks, and no client.</param>
    /// <returns>Null when the replica took it.</returns>
    public RequestRefusal? Offer(ReplicaActor replica, in ClientRequest request, RequestToken token, bool isNode)
    {
        ArgumentNullException.ThrowIfNull(replica);
        return request.Kind switch
        {
            RequestKind.Quarantine when QuarantineOrder.Decode(request.Operation) is { } order =>
                Answer(replica, replica.TryTell(new QuarantineMail(token, order), MailClass.Request)),
            _ when replica.IsHalted => Halted(replica),
            RequestKind.Command => OfferCommand(replica, request.Operation, token, isNode),
            RequestKind.Read => OfferRead(replica, request.Operation, token),
            RequestKind.AwaitChange when AwaitChangeOperation.TryRead(request.Operation, out AwaitChangeOperation? wait) => Answer(replica, replica.Waiters.TryAdd(token, wait)),
            RequestKind.ReadPosition when ReplicaPosition.IsCertified(request.Operation) =>
                Answer(replica, replica.TryOfferRead(token, [], LineReadLevel.Strong, LevelRequests.CertificateOnly)),
            RequestKind.ReadPosition => QuorumPoll.Answer(replica, token),
            RequestKind.TransferLeadership => OfferTransfer(replica, request.Operation, token),
            RequestKind.ChangeMembership => OfferMembership(replica, request.Operation, token),
            _ => Bad("the operation is malformed, or unknown to this version"),
        };
    }

    /// <summary>What a replica says to a request that is for the leader alone.</summary>
    public static RequestRefusal LeaderKnownTo(ReplicaActor replica)
    {
        ArgumentNullException.ThrowIfNull(replica);
        return replica.LeaderNode == default
            ? new RequestRefusal(ResponseOutcome.Unavailable, "nobody is known to lead")
            : new RequestRefusal(ResponseOutcome.NotLeader, "this replica does not lead", new LeaderHint(replica.LeaderNode, replica.Epoch));
    }

    /// <summary>A new leader may lack what its predecessor committed, so it answers only once it has applied an entry of its own epoch.</summary>
    internal static bool TryReadOutbox(
        ReplicaActor replica, int most, LogTime now, [NotNullWhen(true)] out OutboxPage? page, [NotNullWhen(false)] out RequestRefusal? refusal)
    {
        bool isStale = replica.Role == LineRole.Leader && replica.Progress.Applied.LeaderEpoch != replica.Epoch;
        page = isStale ? null : OwedWork.ReadPage(replica, most, now);
        string reason = isStale ? "the new leader has not applied its predecessor's entries yet" : "the replica's store cannot be read";
        refusal = page is null ? new RequestRefusal(ResponseOutcome.Unavailable, reason) : null;
        return page is not null;
    }

    /// <summary>Offers a command that this node has made itself. Null when the replica took it.</summary>
    internal RequestRefusal? OfferOwnCommand(ReplicaActor replica, in CommandView command, RequestToken token) =>
        replica.IsHalted ? Halted(replica) : command.EncodedBytes > maxCommandBytes ? TooLarge() : OfferDecoded(replica, command, token);

    /// <summary>Offers a linearizable query that this node has made itself. Null when the replica took it.</summary>
    /// <param name="query">Empty to get only a read certificate.</param>
    internal static RequestRefusal? OfferOwnQuery(ReplicaActor replica, ReadOnlySpan<byte> query, RequestToken token, KeyRange? scope = null)
    {
        ConsistencyLevel level = query.IsEmpty ? LevelRequests.CertificateOnly : ConsistencyLevel.StrongRead;
        return replica.IsHalted ? Halted(replica) : Answer(replica, replica.TryOfferRead(token, query, LineReadLevel.Strong, level, scope));
    }

    private static RequestRefusal Halted(ReplicaActor replica) =>
        new(ResponseOutcome.Unavailable, replica.HaltReason ?? "the replica waits for the decision on a quarantine");

    private RequestRefusal TooLarge() => new(ResponseOutcome.TooLarge, $"a command may have {maxCommandBytes} bytes");

    private static RequestRefusal Bad(string detail) => new(ResponseOutcome.BadRequest, detail);

    private static RequestRefusal? Answer(ReplicaActor replica, bool isTaken) =>
        isTaken ? null
        : replica.IsStopped ? new RequestRefusal(ResponseOutcome.Unavailable, "the replica is stopped")
        : new RequestRefusal(ResponseOutcome.Overloaded, "the replica has too much to do");

    private RequestRefusal? OfferCommand(ReplicaActor replica, ReadOnlySpan<byte> operation, RequestToken token, bool isNode)
    {
        if (operation.Length > maxCommandBytes)
        {
            return TooLarge();
        }

        // What enters the log must be readable by every replica, so it is read here first.
        if (!CommandView.TryRead(operation, out CommandView command, out string? refusal) || !Enum.IsDefined(command.Kind))
        {
            return Bad(refusal ?? "the kind of command is unknown to this version");
        }

        if (command.Kind is CommandKind.Quarantine or CommandKind.RaiseVersion or CommandKind.RewindTime)
        {
            return Bad("only the leader writes quarantine orders, machine versions and rewinds of its time to the log");
        }

        if (!isNode && IsForNodes(command))
        {
            return new RequestRefusal(ResponseOutcome.NotAuthorized, "only nodes order that");
        }

        return OfferDecoded(replica, command, token);
    }

    private static RequestRefusal? OfferDecoded(ReplicaActor replica, in CommandView command, RequestToken token)
    {
        // Only the leader refuses: it may run a newer machine than this replica does.
        bool isTaken = replica.TryOfferCommand(token, command, out Rejection? rejection);
        return rejection is null ? Answer(replica, isTaken)
            : replica.Role != LineRole.Leader ? LeaderKnownTo(replica)
            : RefusalOf(rejection) with { Code = rejection.Code };
    }

    private static RequestRefusal RefusalOf(Rejection rejection) =>
        rejection.IsOverload ? new RequestRefusal(ResponseOutcome.Overloaded, rejection.Reason)
        : rejection.IsTemporary ? new RequestRefusal(ResponseOutcome.Unavailable, rejection.Reason)
        : Bad(rejection.Reason) with { Result = Encoding.UTF8.GetBytes(rejection.Reason) };

    /// <summary>Keys change their group, and groups go, by the config group's word only, and how effects ended the group's leader tells: all of it comes from nodes.</summary>
    private static bool IsForNodes(in CommandView command) => command.Kind switch
    {
        CommandKind.HandOut or CommandKind.TakeIn or CommandKind.Release or CommandKind.Close or CommandKind.SettleOwed => true,
        CommandKind.OfferRows or CommandKind.TakeRows => true,
        CommandKind.Outbox => !OutboxCodec.TryDecode(command.Payload, out OutboxOrder? order) || order.Ended.Length > 0,
        _ => false,
    };

    private static RequestRefusal? OfferRead(ReplicaActor replica, ReadOnlySpan<byte> operation, RequestToken token, bool isPrefetched = false)
    {
        if (!ReadOperation.TryRead(operation, out ReadOperation read))
        {
            return Bad(read.Level switch
            {
                ConsistencyLevel.BoundedStaleness => "the read is malformed: bounded staleness needs a bound in time or in entries",
                ConsistencyLevel.StrongWrite or ConsistencyLevel.WeakWrite => $"the read is malformed: {read.Level} is no level of reads",
                _ => Enum.IsDefined(read.Level) ? "the read is malformed" : $"the read level {read.Level} is unknown to this version",
            });
        }

        LineReadLevel? level = read.Level switch
        {
            ConsistencyLevel.StrongRead => LineReadLevel.Strong,
            ConsistencyLevel.LeaseRead => LineReadLevel.Lease,
            ConsistencyLevel.FollowerRead or ConsistencyLevel.SnapshotRead => LineReadLevel.Follower,
            _ => null,
        };
        if (level is null)
        {
            return Bad($"this version does not serve reads of level {read.Level}");
        }

        KeyRange scope = default;
        if (!read.Scope.IsEmpty && !KeyScopeCodec.TryDecode(read.Scope, out scope))
        {
            return Bad("the range that the read names is malformed");
        }

        KeyRange? named = read.Scope.IsEmpty ? null : scope;
        if (read.Level == ConsistencyLevel.SnapshotRead)
        {
            replica.Engine.Ports.Clock.NoteAwaited(read.Moment);
        }

        if (!isPrefetched && (level == LineReadLevel.Follower || replica.Role == LineRole.Leader) && replica.Prefetcher is { } prefetcher)
        {
            return Answer(replica, prefetcher.TryRunQuery(read.Query.ToArray(), OfferLater(replica, operation.ToArray(), token)));
        }

        return Answer(replica, replica.TryOfferRead(token, read.Query, level.Value, read.Level, named, read.Level == ConsistencyLevel.SnapshotRead ? read.Moment : null));
    }

    private static Action OfferLater(ReplicaActor replica, byte[] read, RequestToken token) => () =>
    {
        if (OfferRead(replica, read, token, isPrefetched: true) is { } refusal)
        {
            replica.Engine.Ports.Replies.Refused(token, replica.IsStopped ? Refusal.Unavailable : Refusal.Overloaded, default, refusal.Detail);
        }
    };

    private static RequestRefusal? OfferTransfer(ReplicaActor replica, ReadOnlySpan<byte> operation, RequestToken token)
    {
        if (!TransferOperation.TryRead(operation, out TransferOperation transfer))
        {
            return Bad("the transfer names no node");
        }

        if (replica.Configurations.Newest.Members.Any(member => member.Node == transfer.Target))
        {
            return Answer(replica, replica.TryTell(new TransferMail(token, transfer.Target), MailClass.Request));
        }

        // Inside, no node means any: a stranger must not pass for that. Who is a stranger only the leader knows for sure.
        return replica.Role == LineRole.Leader ? Bad($"{transfer.Target} holds no replica of the group") : LeaderKnownTo(replica);
    }

    private RequestRefusal? OfferMembership(ReplicaActor replica, ReadOnlySpan<byte> operation, RequestToken token)
    {
        if (!ChangeMembershipOperation.TryRead(operation, out ChangeMembershipOperation? change))
        {
            return Bad("the change is malformed, or names roles or quorums unknown to this version");
        }

        // A replica on a node that nobody can reach would never be heard of.
        foreach (Member member in change.Target.Members)
        {
            if (!knows(member.Node))
            {
                return Bad($"{member.Node} is no node of the cluster that is known here");
            }
        }

        return Answer(replica, replica.TryTell(new MembershipMail(token, change.Expected, change.Target), MailClass.Request));
    }
}
