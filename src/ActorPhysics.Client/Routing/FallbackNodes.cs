using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Routing;

/// <summary>
/// The addresses of the other nodes, as a node last named them. They are dialled only when no known node answers, since they may not be reachable from this
/// client. Thread-safe.
/// </summary>
internal sealed class FallbackNodes(ClientCore core)
{
    private const int MaxAddresses = 64;

    private volatile NodeAddress[] _addresses = [];

    // Guarded by the gate.
    private bool _isRefreshing;

    public IReadOnlyList<NodeAddress> Addresses => _addresses;

    public void Learn(NodeStatus status) => _addresses = Parse(status.Nodes.Where(node => node.Node != status.Node).Select(node => node.Address));

    /// <summary>Adds some nodes, and keeps the others.</summary>
    public void Add(IEnumerable<string> addresses) => _addresses = [.. Parse(addresses).Union(_addresses).Take(MaxAddresses)];

    /// <summary>Reads the list again when a group's members have changed, since a client whose leader stays would never ask. Call under the gate.</summary>
    public void OnServed(GroupRoute route, NodeConnection connection, ConfigEpoch epoch)
    {
        if (epoch <= route.ConfigEpoch || _isRefreshing)
        {
            return;
        }

        // The search that found the route has just read the list.
        (_isRefreshing, route.ConfigEpoch) = (route.ConfigEpoch != default, epoch);
        if (_isRefreshing)
        {
            _ = RefreshAsync(connection);
        }
    }

    /// <summary>Has the next round of each search ask these nodes too, without waiting for them. Call under the gate.</summary>
    public void Link()
    {
        foreach (NodeAddress address in _addresses.Except(core.Links.Select(link => link.Address)).ToArray())
        {
            core.LinkTo(address)?.IsSuspect = true;
        }
    }

    private static NodeAddress[] Parse(IEnumerable<string> addresses) =>
        [.. addresses.Select(text => NodeAddress.TryParse(text, out NodeAddress? address) ? address : null).OfType<NodeAddress>().TakeLast(MaxAddresses)];

    private async Task RefreshAsync(NodeConnection connection)
    {
        await core.Runtime.Yield();
        PendingRequest request = core.Rent();
        (request.Kind, request.Group, request.Deadline) = (RequestKind.Status, ConfigGroupAccess.NoGroup, core.Now + TimeLimit.Finite(core.Options.AttemptTimeout));
        try
        {
            Reply<ReadOnlyMemory<byte>> reply = await core.SubmitTo(connection, request).ConfigureAwait(false);
            if (NodeStatus.TryRead(reply.Result.Span, out NodeStatus? status))
            {
                Learn(status);
            }
        }
        catch (Exception trouble) when (trouble is RequestException or ObjectDisposedException)
        {
            // The former list serves until the next search or change of members.
            _ = trouble;
        }

        lock (core.Gate)
        {
            _isRefreshing = false;
        }
    }
}
