using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.ControlPlane;

/// <summary>
/// Keeps the groups of lasting handoffs and moves awake, with an empty strong read at each member. Orders go only to a group's leader, so the followers of a
/// quiescent group would not notice that it is needed and has died. Used on the config leader's loop.
/// </summary>
internal sealed class GroupWaker(INodeRequests requests)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private GroupId[] _changing = [];
    private MonotonicTime _due;

    public void OnTime(MonotonicTime now, ConfigState state)
    {
        if (now < _due)
        {
            return;
        }

        GroupId[] before = _changing;
        _due = now + Interval;
        _changing =
        [
            .. state.Handoffs.Values.SelectMany(handoff => (GroupId[])[handoff.Giver, handoff.Taker]),
            .. state.InMotion.Where(group => state.Groups[group].Move is not null),
        ];
        foreach (GroupRecord group in _changing.Intersect(before).Select(state.Groups.GetValueOrDefault).OfType<GroupRecord>())
        {
            foreach (Member member in group.Configuration.Members)
            {
                requests.Ask(member.Node, group.Group, RequestKind.ReadPosition, ReplicaPosition.CertifiedRequest, Interval, static _ => { });
            }
        }
    }
}
