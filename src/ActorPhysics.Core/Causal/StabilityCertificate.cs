using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Core.Causal;

/// <summary>Proof that every member has reported these events as durable. Trimming needs one.</summary>
internal sealed class StabilityCertificate
{
    private StabilityCertificate(VersionVector stable) => Stable = stable;

    public VersionVector Stable { get; }

    /// <summary>Null while a member has not reported.</summary>
    public static StabilityCertificate? TryProve(CausalSpaceRecord space, Func<NodeId, VersionVector?> reportOf)
    {
        VersionVector? stable = null;
        foreach (NodeId member in space.Members)
        {
            if (reportOf(member) is not { } report)
            {
                return null;
            }

            stable = report.Intersect(stable ?? report);
        }

        return stable is null ? null : new StabilityCertificate(stable);
    }
}
