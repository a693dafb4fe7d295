using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;

namespace ActorPhysics.Protocol.Assignments;

/// <summary>An assignment as operators read it, by node.</summary>
[Experimental("APINTERNAL")]
public static class AssignmentText
{
    public const string NoConfigGroup = "the config group does not answer, and only it can assign a primary or change the in-sync set";

    public static string Of(Assignment assignment, GroupConfiguration configuration) =>
        $"epoch {assignment.Epoch.Value}, primary {Nodes([assignment.Primary], configuration)}, in-sync set {{{Nodes(assignment.InSync, configuration)}}}, "
        + $"min-in-sync {configuration.Quorums.MinInSync}";

    /// <summary>A replica that the configuration does not know yet goes by its own id.</summary>
    public static string Nodes(IEnumerable<ReplicaId> replicas, GroupConfiguration configuration) =>
        string.Join(", ", replicas.Select(replica => configuration.Find(replica)?.Node.ToString() ?? replica.ToString()));
}
