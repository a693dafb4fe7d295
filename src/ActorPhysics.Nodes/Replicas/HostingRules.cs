using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>How an order to host or to discard a replica, or to retire a group, ended.</summary>
/// <param name="Detail">One sentence for people; empty when it was done.</param>
internal readonly record struct HostingAnswer(ResponseOutcome Outcome, string Detail)
{
    public static HostingAnswer Done => new(ResponseOutcome.Ok, "");

    public static HostingAnswer Refused(string detail) => new(ResponseOutcome.BadRequest, detail);

    /// <summary>It may be done later, when the node's present replica of the group is gone, or the node has heard more.</summary>
    public static HostingAnswer Conflict(string detail) => new(ResponseOutcome.ConfigurationConflict, detail);
}

/// <summary>What a node knows of a group, from its settings and from what it has written down.</summary>
/// <param name="Group">The group.</param>
/// <param name="Origin">
/// What its replicas begin from: by the settings, by the charter (that of the order, where the node has none), or by the last recovery that the node heard of.
/// Null when it can say nothing.
/// </param>
/// <param name="Charter">Null for a group of the settings.</param>
/// <param name="Over">Why the group is over; null while it may live here.</param>
internal readonly record struct KnownGroup(GroupId Group, GroupConfiguration? Origin, GroupCharter? Charter, string? Over);

/// <summary>
/// By what a node judges orders about its replicas before it does anything. A node holds one replica of a group at a time; ids are never used again; a group that
/// is over never comes back; and whoever speaks of another incarnation than the node knows has to wait until one of the two has heard more.
/// </summary>
internal static class HostingRules
{
    /// <summary>Why the order is not about the group that the node knows; null when it is.</summary>
    public static HostingAnswer? ObjectionTo(in HostReplicaOperation order, in KnownGroup known)
    {
        if (known.Over is { } reason)
        {
            return HostingAnswer.Refused($"{known.Group} is over: {reason}");
        }

        if (known.Origin is not { } origin)
        {
            return order.Charter is null
                ? new HostingAnswer(ResponseOutcome.NoSuchGroup, $"{known.Group} is not in this node's configuration, and the order brings no charter")
                : HostingAnswer.Refused($"the charter is that of {order.Charter.Group}, not of {known.Group}");
        }

        if (order.Charter is { } charter && (known.Charter is not { } own || !CharterCodec.Encode(own).AsSpan().SequenceEqual(CharterCodec.Encode(charter))))
        {
            return HostingAnswer.Conflict(known.Charter is null ? $"{known.Group} comes from this node's settings" : $"{known.Group} has another charter here: {known.Charter}");
        }

        // One of the two has not heard of a recovery yet. A replica of the wrong incarnation would wait for a group that never speaks to it.
        return order.Incarnation != default && order.Incarnation != origin.Incarnation
            ? HostingAnswer.Conflict($"{known.Group} is incarnation {origin.Incarnation} here, and the order is for {order.Incarnation}")
            : null;
    }

    /// <summary>Why a replica that does not live on the node may not come to live there; null when it may.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="self">The node.</param>
    /// <param name="known">The group, with an origin.</param>
    /// <param name="highest">The highest id of a replica that was ever here.</param>
    /// <param name="isOrdered">Whether the node has written down that this very replica lives here.</param>
    /// <param name="present">The replica that is here now; null when none is.</param>
    public static HostingAnswer? ObjectionTo(ReplicaId replica, NodeId self, in KnownGroup known, ReplicaId highest, bool isOrdered, ReplicaActor? present)
    {
        GroupConfiguration origin = known.Origin!;
        if (replica.CompareTo(origin.HighestReplica) <= 0 && (known.Charter is null || SeatOf(origin, self) != replica))
        {
            return HostingAnswer.Refused(known.Charter is null
                ? $"ids up to {origin.HighestReplica} belong to the founding replicas of {known.Group}"
                : $"the charter of {known.Group} places {(SeatOf(origin, self) is { IsNone: false } own ? own.ToString() : "none of its founding replicas")} on {self}, not {replica}");
        }

        return present?.Replica == replica ? HostingAnswer.Refused($"{replica} of {known.Group} is retired")
            : replica.CompareTo(highest) <= 0 && !isOrdered ? HostingAnswer.Refused($"{highest} of {known.Group} was here before; replica ids are never used again")
            : present is { MayBeReplaced: false }
                ? HostingAnswer.Conflict($"{present.Replica} of {known.Group} lives on {self} and is not retired; a node holds one replica of a group")
            : null;
    }

    /// <summary>Why a group cannot be retired on the node; null when it can, or is.</summary>
    /// <param name="group">The group.</param>
    /// <param name="incarnation">The one that is meant.</param>
    /// <param name="known">The incarnations that the node has heard of; none when it never had to do with the group.</param>
    public static HostingAnswer? ObjectionToEnd(GroupId group, GroupIncarnation incarnation, params ReadOnlySpan<GroupIncarnation?> known)
    {
        if (group.CompareTo(GroupCharter.FirstMadeGroup) < 0)
        {
            return HostingAnswer.Refused($"{group} comes from the settings: it is over when they do not name it any more");
        }

        GroupIncarnation? other = null;
        foreach (GroupIncarnation? candidate in known)
        {
            if (candidate == incarnation)
            {
                return null;
            }

            other ??= candidate;
        }

        return other is null ? null : HostingAnswer.Conflict($"the incarnation of {group} that was here is {other}, not {incarnation}");
    }

    /// <summary>The founding replica that has its place on a node; <see cref="ReplicaId.None"/> when none has.</summary>
    public static ReplicaId SeatOf(GroupConfiguration origin, NodeId node)
    {
        ArgumentNullException.ThrowIfNull(origin);
        return origin.Members.FirstOrDefault(member => member.Node == node).Replica;
    }
}
