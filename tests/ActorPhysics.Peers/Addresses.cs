using System.Globalization;
using System.Net;

namespace ActorPhysics.Peers;

/// <summary>The loopback ports of a cluster: three for clients from the first port on, and three for Raft ten ports higher.</summary>
internal sealed record Addresses(int FirstPort)
{
    public static IReadOnlyList<int> Nodes { get; } = [1, 2, 3];

    public static Addresses? Parse(string firstPort) =>
        int.TryParse(firstPort, CultureInfo.InvariantCulture, out int port) && port is > 0 and <= IPEndPoint.MaxPort - 19 ? new(port) : null;

    public IPEndPoint FrontEnd(int node) => new(IPAddress.Loopback, FirstPort + node - 1);

    public IPEndPoint Raft(int node) => new(IPAddress.Loopback, FirstPort + 10 + node - 1);
}
