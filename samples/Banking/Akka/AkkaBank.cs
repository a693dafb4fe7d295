using System.Collections.Immutable;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Effects;
using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Spaces;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Samples.Banking;

/// <summary>The bank on an Akka.NET cluster. Tellers and auditors live in a system of their own, which survives whatever happens to the vaults.</summary>
internal sealed class AkkaBank : IBankHost
{
    private const string Space = "bank";
    private static readonly TimeSpan StartPatience = TimeSpan.FromMinutes(3);
    private static readonly ImmutableArray<NodeId> Vaults = [.. Enumerable.Range(1, IBankHost.VaultCount).Select(vault => new NodeId((ulong)vault))];

    private readonly IVaults _vaults;
    private readonly bool _isOneGroup;
    private readonly ActorSystem _tellers;
    private readonly PhysicsNode _physics;

    private AkkaBank(IVaults vaults, ActorSystem tellers, PaymentProcess payments, bool isOneGroup)
    {
        (_vaults, _tellers, Payments, _isOneGroup) = (vaults, tellers, payments, isOneGroup);
        _physics = tellers.GetActorPhysics();
    }

    public PaymentProcess Payments { get; }

    public ActorPhysicsClient Client => _physics.Client;

    /// <param name="isOneGroup">Whether all accounts are in a single group outside of the space, for comparisons.</param>
    public static async Task<IBankHost> StartAsync(string folder, bool areProcesses, bool isOneGroup, string journal)
    {
        int[] ports = BankCluster.FreePorts(AkkaVaults.Tellers + 1);
        IVaults vaults = areProcesses ? new ProcessVaults(folder, ports, journal) : new SystemVaults(folder, ports, journal);
        var payments = new PaymentProcess(ports[^1], Path.Combine(folder, "payments.db"));
        var bank = new AkkaBank(vaults, AkkaVaults.Create(AkkaVaults.Tellers, folder, ports, journal), payments, isOneGroup);
        try
        {
            await Task.WhenAll([payments.StartAsync(), .. Vaults.Select(bank.StartAsync)]);
            return bank;
        }
        catch
        {
            await bank.DisposeAsync();
            throw;
        }
    }

    /// <summary>Every command, query and transaction goes through the shard region, whose entities are the groups of the space.</summary>
    public async Task<ImmutableArray<IBank>> OpenBranchesAsync(int count)
    {
        if (_isOneGroup)
        {
            return [.. Enumerable.Repeat<IBank>(new OneGroupBranch(_physics.Machine(new Bank(), "one-group", BankJson.Default)), count)];
        }

        IActorRef region = await _physics.ShardRegionAsync(Space, StartPatience);
        var accounts = new MachineSpaceRef<BankCommand, BankResult, AuditQuery, AuditPage>(
            region, Space, command => Bank.KeyOf(command)!.Value, query => Bank.KeyOf(query)!.Value, BankJson.Default);

        // The space is founded when the vaults have found each other, and then anybody is told that he has no account.
        await accounts.QueryAsync(new AuditQuery("", 0), patience: StartPatience);
        return [.. Enumerable.Repeat<IBank>(new AkkaBranch(accounts, _physics.TransactionsThrough(Space, region)), count)];
    }

    public async Task WaitForPayoutsAsync()
    {
        foreach (GroupId group in (await ReplicasAsync()).Select(replica => replica.Group).Distinct())
        {
            var outbox = new GroupOutbox(await _physics.GroupAsync(group));
            await BankHostExtensions.WaitAsync(() => IsPaidAsync(outbox), $"{group} still has payouts to be made");
        }
    }

    public Task CrashAsync(NodeId id) => _vaults.CrashAsync((int)id.Value);

    public async Task StartAsync(NodeId id)
    {
        await _vaults.StartAsync((int)id.Value);

        // A process is begun at once and ready a while later.
        await WaitForReplicasAsync(id);
    }

    public async Task<ImmutableArray<VaultView>> VaultsAsync() =>
        [.. (await ReplicasAsync()).Select(replica => new VaultView(replica.Node, replica.Group, replica.Epoch, RoleOf(replica), replica.Applied.Index, replica.EndedBecause ?? ""))];

    public async Task<Func<GroupId, GroupConfiguration?>> ConfigurationsAsync()
    {
        ILookup<GroupId, ReplicaPicture> groups = (await ReplicasAsync()).ToLookup(replica => replica.Group);
        return group => groups[group].Select(replica => replica.Configuration).FirstOrDefault(configuration => configuration is not null);
    }

    /// <summary>The digest folds every entry with its commands and results: equal digests at one place are equal histories.</summary>
    public async Task<Finding> CompareAsync()
    {
        ReplicaPicture[][] groups = [];
        await BankHostExtensions.WaitAsync(
            async () =>
            {
                groups = [.. (await ReplicasAsync()).GroupBy(replica => replica.Group).Select(group => group.ToArray())];
                return groups.All(group => group.Length == IBankHost.VaultCount && group.All(replica => replica.Applied == group[0].Applied && replica.Applied != default));
            },
            "the replicas do not reach the same index");
        int unequal = groups.Count(group => group.Any(replica => replica.Digest != group[0].Digest));
        return new Finding("replicas equal, in all that they applied", unequal == 0, $"{groups.Length} groups × {IBankHost.VaultCount} replicas, {unequal} groups differ");
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll([Payments.DisposeAsync().AsTask(), .. Vaults.Select(CrashAsync)]);
        await _tellers.Terminate();
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
    }

    /// <summary>A group without a leader says nothing, and may have something to pay.</summary>
    private static async Task<bool> IsPaidAsync(GroupOutbox outbox)
    {
        try
        {
            return (await outbox.ReadAsync(most: 1)).PendingCount == 0;
        }
        catch (OperationException)
        {
            return false;
        }
    }

    /// <summary>Asks each vault until it answers, so that a slow vault is not taken for one without replicas.</summary>
    private async Task<ImmutableArray<ReplicaPicture>> ReplicasAsync() => [.. (await Task.WhenAll(Vaults.Select(WaitForReplicasAsync))).SelectMany(replicas => replicas)];

    private async Task<ImmutableArray<ReplicaPicture>> WaitForReplicasAsync(NodeId vault)
    {
        ImmutableArray<ReplicaPicture> replicas = [];
        await BankHostExtensions.WaitAsync(async () => (replicas = await ReplicasAsync(vault)).Length > 0, $"vault-{vault.Value} does not answer", StartPatience);
        return replicas;
    }

    /// <summary>Empty when the vault does not answer: it may be starting, or be gone.</summary>
    private async Task<ImmutableArray<ReplicaPicture>> ReplicasAsync(NodeId vault)
    {
        try
        {
            return await _physics.ReplicasAsync(vault);
        }
        catch (AskTimeoutException)
        {
            return [];
        }
    }

    private static ReplicaRole RoleOf(ReplicaPicture picture) => picture switch
    {
        { EndedBecause: not null } => ReplicaRole.Stopped,
        { Role: LineRole.Leader } => ReplicaRole.Leader,
        { Role: LineRole.Follower } => ReplicaRole.Follower,
        { Role: LineRole.Starting } => ReplicaRole.Starting,
        { Role: LineRole.Retired } => ReplicaRole.Retired,
        _ => ReplicaRole.Candidate,
    };
}
