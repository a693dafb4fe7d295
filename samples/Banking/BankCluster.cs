using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Samples.Banking;

/// <summary>
/// Three node processes on this machine, each with its own data folder and its own port: whatever they know of each other came over a socket, and whatever survives a crash was
/// on a disk. The accounts are spread over the groups of a space (bank.conf).
/// </summary>
internal sealed class BankCluster : IBankHost
{
    private const string Space = "bank";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly GroupId OneGroup = new(2);
    private static readonly ImmutableArray<NodeId> Nodes = [.. Enumerable.Range(1, IBankHost.VaultCount).Select(node => new NodeId((ulong)node))];

    private readonly string _folder;
    private readonly bool _isOneGroup;
    private readonly Network _network = new();
    private readonly ConcurrentDictionary<NodeId, Process> _processes = [];
    private readonly ConcurrentBag<ActorPhysicsClient> _clients = [];
    private readonly ImmutableArray<NodeAddress> _addresses;
    private ActorPhysicsClient _office = null!;

    private BankCluster(string folder, bool isOneGroup)
    {
        (_folder, _isOneGroup) = (folder, isOneGroup);
        int[] ports = FreePorts(IBankHost.VaultCount + 1);

        // Nobody is cut off where speed is measured, so nobody needs a relay.
        _addresses = [.. Nodes.Zip(ports, (node, port) => NodeAddress.Parse($"127.0.0.1:{(isOneGroup ? port : _network.Open(node, port))}"))];
        Payments = new PaymentProcess(ports[^1], Path.Combine(folder, "payments.db"));
        foreach ((NodeId node, int port) in Nodes.Zip(ports))
        {
            File.WriteAllText(SettingsFileOf(node), SettingsOf(node, port));
        }
    }

    public PaymentProcess Payments { get; }

    public ActorPhysicsClient Client => _office;

    public ImmutableArray<Trouble> Troubles =>
    [
        new("killed", CrashAsync, StartAsync),
        new("cut off from the others", node => Now(() => _network.CutOff(node)), _ => Now(_network.Heal)),
        new("on a slow disk", node => Now(() => SlowDisk.Begin(SettingsFileOf(node))), node => Now(() => SlowDisk.End(SettingsFileOf(node)))),
        .. OwnProcess.CanPause ? [new Trouble("paused", node => Now(() => _processes[node].Pause()), node => Now(() => _processes[node].Resume()))] : Array.Empty<Trouble>(),
    ];

    /// <param name="folder">Where the nodes keep their data.</param>
    /// <param name="isOneGroup">Whether all accounts are in a single group outside of the space, for comparisons.</param>
    public static async Task<BankCluster> StartAsync(string folder, bool isOneGroup = false)
    {
        var cluster = new BankCluster(folder, isOneGroup);
        try
        {
            await Task.WhenAll([cluster.Payments.StartAsync(), .. Nodes.Select(cluster.StartAsync)]);
            cluster._office = await cluster.ConnectAsync("head-office");
            var space = new SpaceClient(cluster._office, Space);
            await BankHostExtensions.WaitAsync(() => IsAnsweredAsync(() => space.MapAsync()), "the bank's space is not there");
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    public async Task<ImmutableArray<IBank>> OpenBranchesAsync(int count)
    {
        ActorPhysicsClient[] clients = await Task.WhenAll(Enumerable.Range(1, count).Select(number => ConnectAsync($"branch-{number}")));
        return [.. clients.Select(client => _isOneGroup ? (IBank)new OneGroupBranch(client.Machine(new Bank(), OneGroup, BankJson.Default)) : new Branch(client, Space))];
    }

    public async Task WaitForPayoutsAsync()
    {
        foreach (IGrouping<GroupId, GroupStatus> group in await GroupsAsync())
        {
            var outbox = new OutboxClient(_office, group.Key);
            long open = 1;
            await BankHostExtensions.WaitAsync(
                async () => await IsAnsweredAsync(async () => open = (await outbox.ReadAsync(most: 1)).PendingCount) && open == 0, $"{group.Key} still has payouts to be made");
        }
    }

    public Task StartAsync(NodeId id) => Now(() => _processes[id] = OwnProcess.Start("node", "--settings", SettingsFileOf(id)));

    public async Task CrashAsync(NodeId id)
    {
        if (_processes.TryRemove(id, out Process? process))
        {
            await process.CrashAsync();
        }
    }

    public async Task<ImmutableArray<VaultView>> VaultsAsync() =>
    [
        .. from groups in await GroupsAsync()
           from @group in groups
           from replica in @group.Replicas
           where replica.IsLocal
           select new VaultView(replica.Node, @group.Group, @group.LeaderEpoch, replica.Role, replica.Applied, replica.StoppedBecause),
    ];

    public async Task<Func<GroupId, GroupConfiguration?>> ConfigurationsAsync()
    {
        ILookup<GroupId, GroupStatus> groups = await GroupsAsync();
        return group => groups[group].FirstOrDefault()?.Configuration;
    }

    /// <summary>Each replica hashes its whole state.</summary>
    public async Task<Finding> CompareAsync()
    {
        AppliedStateHash?[][] states = [];
        await BankHostExtensions.WaitAsync(
            async () =>
            {
                states = [.. (await GroupsAsync(withStateHash: true)).Select(group => group.Select(status => status.Replicas.First(replica => replica.IsLocal).StateHash).ToArray())];
                return states.Length > 0
                    && states.All(group => group.Length == IBankHost.VaultCount && group.All(state => state is not null && state.Value.At == group[0]!.Value.At));
            },
            "the replicas do not reach the same index");
        int unequal = states.Count(group => group.Distinct().Count() > 1);
        return new Finding("replicas have equal states", unequal == 0, $"{states.Length} groups × {IBankHost.VaultCount} replicas, {unequal} groups differ");
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_clients.Select(client => client.DisposeAsync().AsTask()));
        await Task.WhenAll([Payments.DisposeAsync().AsTask(), .. Nodes.Select(CrashAsync)]);
        _network.Dispose();
    }

    /// <summary>What the nodes that answer say of their groups.</summary>
    private async Task<ILookup<GroupId, GroupStatus>> GroupsAsync(bool withStateHash = false) =>
        (await _office.StatusAsync(withStateHash)).SelectMany(report => report.Status?.Groups ?? []).ToLookup(group => group.Group);

    private async Task<ActorPhysicsClient> ConnectAsync(string name)
    {
        ActorPhysicsClient? client = null;
        await BankHostExtensions.WaitAsync(
            () => IsAnsweredAsync(async () => client = await ActorPhysicsClient.ConnectAsync(new ClientOptions { Nodes = _addresses, Name = name, RequestTimeout = Patience })), "no node answers");
        _clients.Add(client!);
        return client!;
    }

    private static async Task<bool> IsAnsweredAsync(Func<Task> ask)
    {
        try
        {
            await ask();
            return true;
        }
        catch (Exception silence) when (silence is ClusterUnreachableException or RequestException)
        {
            return false;
        }
    }

    private static Task Now(Action action)
    {
        action();
        return Task.CompletedTask;
    }

    private string SettingsFileOf(NodeId node) => Path.Combine(_folder, $"vault-{node.Value}.conf");

    private string SettingsOf(NodeId node, int port)
    {
        IEnumerable<string> nodes = Nodes.Zip(_addresses, (each, address) => $"{{ id = {each.Value}, name = vault-{each.Value}, address = \"{address}\" }}");
        return $$"""
            include required(file({{Quoted(Path.Combine(AppContext.BaseDirectory, "bank.conf"))}}))
            actorphysics {
              cluster.nodes = [ {{string.Join(", ", nodes)}} ]
              node { id = {{node.Value}}, data-dir = {{Quoted(Path.Combine(_folder, $"vault-{node.Value}"))}} }
              listen.address = "127.0.0.1:{{port}}"
              effects.destinations = [ { name = payments, url = "{{Payments.Address}}" } ]
            }
            """;

        static string Quoted(string text) => JsonSerializer.Serialize(text);
    }

    /// <summary>
    /// Ports of loopback that nobody listens on. They lie below those that systems give to outgoing connections, so a vault finds its own still free after a crash.
    /// </summary>
    internal static int[] FreePorts(int count)
    {
        var ports = new SortedSet<int>();
        while (ports.Count < count)
        {
            int port = Random.Shared.Next(10_000, 32_000);
            try
            {
                using var holder = new TcpListener(IPAddress.Loopback, port);
                holder.Start();
                ports.Add(port);
            }
            catch (SocketException)
            {
                // It is taken.
            }
        }

        return [.. ports];
    }
}
