using System.Collections.Immutable;
using System.Globalization;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Ownership;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>What the config actor asks of the world. The hierarchy is closed; effects hold data only.</summary>
internal abstract class ConfigEffect;

/// <summary>Put the command into the config group's log. Its outcome shows in the next state; it is asked for again if it does not.</summary>
internal sealed class ProposeCommand(ConfigCommand command) : ConfigEffect
{
    public ConfigCommand Command { get; } = command;
}

/// <summary>Send an order to a node, then step <see cref="OrderEnded"/>.</summary>
internal sealed class SendOrder(OrderNumber number, NodeId to, NodeOrder order) : ConfigEffect
{
    public OrderNumber Number { get; } = number;
    public NodeId To { get; } = to;
    public NodeOrder Order { get; } = order;
}

/// <summary>Step <see cref="TimeCame"/> then; it replaces the former time.</summary>
internal sealed class WakeAt(MonotonicTime due) : ConfigEffect
{
    public MonotonicTime Due { get; } = due;
}

/// <summary>Matches an order's end to the order, within one stay in office. <c>default</c> is no order.</summary>
internal readonly record struct OrderNumber(ulong Value) : IComparable<OrderNumber>
{
    public OrderNumber Next => new(checked(Value + 1));
    public int CompareTo(OrderNumber other) => Value.CompareTo(other.Value);
    public override string ToString() => $"o{Value.ToString(CultureInfo.InvariantCulture)}";
}

/// <summary>
/// What the config actor tells a node or a group's leader to do. Each rests on what the config group decided for good, or names the ConfigEpoch, handoff or
/// incarnation that it is about: an order of a deposed config leader does no harm. The hierarchy is closed.
/// </summary>
internal abstract record NodeOrder(GroupId Group);

/// <summary>Hold this replica from now on.</summary>
/// <param name="Charter">What the group was founded as.</param>
/// <param name="Replica">The replica.</param>
/// <param name="Incarnation">
/// The one that the group is in now. A node that knows of another one holds nothing until it has heard of the recovery, or the config group has.
/// </param>
internal sealed record HostOrder(GroupCharter Charter, ReplicaId Replica, GroupIncarnation Incarnation) : NodeOrder(Charter.Group);

/// <summary>Hold this replica of a group of the settings, which has no charter.</summary>
internal sealed record JoinOrder(GroupId Group, ReplicaId Replica, GroupIncarnation Incarnation) : NodeOrder(Group);

/// <summary>The group of this incarnation is over: its replica ends, and what it kept is deleted.</summary>
internal sealed record RetireOrder(GroupId Group, GroupIncarnation Incarnation, string Reason) : NodeOrder(Group);

/// <summary>Change the group's members, if its ConfigEpoch is this one.</summary>
internal sealed record ChangeMembersOrder(GroupId Group, ConfigEpoch Expected, MembershipTarget Target) : NodeOrder(Group);

/// <summary>Let another voter lead.</summary>
internal sealed record TransferOrder(GroupId Group, NodeId Target) : NodeOrder(Group);

/// <summary>Note which rows of the range change from now on. It is done when the group could hand the range out in one short step.</summary>
internal sealed record OfferOrder(HandOutOrder HandOut, int StepRows) : NodeOrder(HandOut.Group);

/// <summary>Copy the offered rows, and follow their changes. It is done when the copy has caught up.</summary>
internal sealed record CopyOrder(FetchOrder Fetch, ConfigEpoch GiverEpoch) : NodeOrder(Fetch.Group);

/// <summary>Hand the range out, if the group's ConfigEpoch is this one.</summary>
internal sealed record HandOutOrder(Handoff Handoff, ConfigEpoch Expected, GroupIncarnation TakerIncarnation) : NodeOrder(Handoff.Giver);

/// <summary>Fetch the parcel from one of these nodes and take it in.</summary>
internal sealed record FetchOrder(Handoff Handoff, GroupIncarnation GiverIncarnation, ImmutableArray<NodeId> Sources) : NodeOrder(Handoff.Taker)
{
    // A giver that began anew may have to hand out once more: that is another parcel.
    public bool Equals(FetchOrder? other) =>
        other is not null && Handoff.Id == other.Handoff.Id && Handoff.Freeze == other.Handoff.Freeze && Sources.SequenceEqual(other.Sources);

    public override int GetHashCode() => (int)Handoff.Id.Value;
}

/// <summary>Prepare no transaction any more, and tell whether all are over: the group's space is deleted.</summary>
internal sealed record CloseOrder(GroupId Group) : NodeOrder(Group);

/// <summary>Drop the parcel: the taker owns the keys.</summary>
internal sealed record ReleaseOrder(GroupId Giver, HandoffId Handoff) : NodeOrder(Giver);
