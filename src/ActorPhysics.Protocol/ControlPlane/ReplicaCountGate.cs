using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>Why the config leader does not log a command.</summary>
/// <param name="MayPass">Whether the sender should try again soon.</param>
internal sealed record ConfigObjection(string Reason, bool MayPass = false);

/// <summary>
/// Decides whether <see cref="SetReplicas"/> may be logged. A replica of an older release would refuse it, and its state would differ from then on.
/// </summary>
internal sealed class ReplicaCountGate(ControlDesk desk)
{
    /// <summary>Null if the command may be logged.</summary>
    /// <param name="own">The config group's newest configuration.</param>
    public ConfigObjection? ObjectionTo(SetReplicas command, GroupConfiguration own)
    {
        // Any present node may become a member, and would then replay the command.
        IEnumerable<NodeId> readers = own.Members.Select(member => member.Node).Union(desk.State.Nodes.Keys.Where(IsPresent));
        if (readers.Select(ObjectionOf).OfType<ConfigObjection>().MinBy(objection => objection.MayPass) is { } objection)
        {
            return objection;
        }

        bool wouldGrowAgain = command.Replicas < Growth.Copies && desk.Policy.GrowingSpaces.Contains(command.Space)
            && desk.State.Nodes.Values.Count(node => !node.Draining && !node.IsRemoved) >= Growth.Copies;
        return wouldGrowAgain
            ? new ConfigObjection($"'{command.Space}' would grow to {Growth.Copies} replicas again: drain nodes first, or set config.auto-grow = off")
            : null;
    }

    private bool IsPresent(NodeId node) => desk.IsPresent(node) && !desk.State.Nodes[node].IsRemoved;

    private ConfigObjection? ObjectionOf(NodeId node) => desk.Sight.Of(node) switch
    {
        { KnowsSetReplicas: true } => null,
        not null => new($"{node} runs a release that cannot change the number of replicas: upgrade all nodes first"),
        null when IsPresent(node) => new($"{node} has not reported its release yet", MayPass: true),
        null => new($"{node} is a member of the config group, and has not reported its release: start it with takes-replicas on, or remove it"),
    };
}
