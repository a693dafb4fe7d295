using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Bft;

/// <summary>Reaches a group's members: at the configured addresses, and where those nodes say they are. A false address adds a link and displaces none.</summary>
internal sealed class MemberLinks(ClientCore core, BftGroup group)
{
    private static readonly TimeSpan RedialPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan DiscoveryPause = TimeSpan.FromSeconds(2);

    // All guarded by the gate.
    private readonly Dictionary<NodeLink, NodeAddress[]> _told = [];
    private readonly Dictionary<NodeLink, MonotonicTime> _failedAt = [];
    private MonotonicTime _nextDiscovery;

    /// <summary>Calls <paramref name="send"/> for each connection, now or once it is made. Call without the gate.</summary>
    public void ForEach(Action<NodeConnection> send, bool isRetry)
    {
        NodeLink[] seeds, links;
        bool asks;
        lock (core.Gate)
        {
            seeds = [.. core.Links.Where(link => link.IsConfigured)];
            links = [.. seeds.Union(_told.Values.SelectMany(addresses => addresses).Select(core.LinkTo).OfType<NodeLink>())];

            // A member that is not reached may be the leader, which then gets each request only when the others forward it.
            asks = isRetry || (core.Now >= _nextDiscovery && !group.Members.All(member => Array.Exists(links, link => link.Connection?.Node == member)));
            _nextDiscovery = asks ? core.Now + DiscoveryPause : _nextDiscovery;
        }

        Array.ForEach(links, link => _ = SendAsync(link, send));
        Array.ForEach(asks ? seeds : [], seed => _ = DiscoverAsync(seed, send));
    }

    private async Task SendAsync(NodeLink link, Action<NodeConnection> send)
    {
        lock (core.Gate)
        {
            if (link.Connection is null && _failedAt.TryGetValue(link, out MonotonicTime failed) && core.Now.Since(failed) < RedialPause)
            {
                return;
            }
        }

        try
        {
            NodeConnection connection = await link.ConnectAsync().ConfigureAwait(false);
            if (connection.Node == default || group.Members.Contains(connection.Node))
            {
                send(connection);
            }
        }
        catch (Exception trouble) when (trouble is DialException or ObjectDisposedException)
        {
            lock (core.Gate)
            {
                _failedAt[link] = core.Now;
            }
        }
    }

    private async Task DiscoverAsync(NodeLink seed, Action<NodeConnection> send)
    {
        if (await TryAskAsync(seed).ConfigureAwait(false) is not { } status)
        {
            return;
        }

        NodeLink[] found;
        lock (core.Gate)
        {
            NodeAddress[] addresses =
            [
                .. status.Nodes.Where(node => node.Node != status.Node && group.Members.Contains(node.Node)).DistinctBy(node => node.Node)
                    .Select(node => NodeAddress.TryParse(node.Address, out NodeAddress? address) ? address : null).OfType<NodeAddress>(),
            ];
            found = [.. addresses.Except(core.Options.Nodes).Except(_told.Values.SelectMany(known => known)).Select(core.LinkTo).OfType<NodeLink>()];
            _told[seed] = addresses;
        }

        Array.ForEach(found, link => _ = SendAsync(link, send));
    }

    private async Task<NodeStatus?> TryAskAsync(NodeLink seed)
    {
        NodeConnection? connection = null;
        MonotonicTime began = core.Now;
        try
        {
            connection = await seed.ConnectAsync().ConfigureAwait(false);
            began = core.Now;
            PendingRequest request = core.Rent();
            (request.Kind, request.Group, request.Deadline) = (RequestKind.Status, group.Id, began + core.Options.ConnectTimeout + core.Options.AttemptTimeout);
            return NodeStatus.TryRead((await core.SubmitTo(connection, request).ConfigureAwait(false)).Result.Span, out NodeStatus? status) ? status : null;
        }
        catch (Exception trouble) when (trouble is DialException or RequestException or ObjectDisposedException)
        {
            if (trouble is RequestTimedOutException && connection is { IsLossy: false } && connection.LastHeard <= began)
            {
                // It may be half-open.
                connection.Close($"{seed.Address}: silent.");
            }

            return null;
        }
    }
}
