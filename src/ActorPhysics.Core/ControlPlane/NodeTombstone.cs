using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Core.ControlPlane;

/// <summary>
/// A removed node stays registered and draining, under a reserved name and address. That frees its own, and tells the nodes whose settings still list it.
/// Every release applies a registration alike, so a node can be removed during an upgrade. Its next report overwrites the tombstone.
/// </summary>
internal static class NodeTombstone
{
    private const string AddressSuffix = ".removed.invalid:0";

    public static RegisterNode For(NodeId node) => new(node, $"{node}.removed", $"{node}{AddressSuffix}", new ZoneName(""), Weight: 1);

    public static bool IsAddress(string address) => address.EndsWith(AddressSuffix, StringComparison.Ordinal);
}
