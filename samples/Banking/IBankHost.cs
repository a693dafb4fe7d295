using System.Collections.Immutable;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Samples.Banking;

/// <summary>The bank as its customers see it.</summary>
internal interface IBank
{
    /// <summary>Applies a command about one account; ends as the client library's requests do: with a reply, or with a <see cref="RequestException"/>.</summary>
    Task<Reply<BankResult>> ApplyAsync(BankCommand command, TimeSpan patience);

    Task<Reply<AuditPage>> QueryAsync(AuditQuery query);

    /// <summary>Moves money and says how that ended, whatever happens. Where one group has all accounts it is one command.</summary>
    async Task<Ending> TransferAsync(Transfer transfer, TimeSpan patience)
    {
        try
        {
            Reply<BankResult> reply = await ApplyAsync(transfer, patience);
            return Ending.Of(reply.Result) with { IsProven = configurationOf => configurationOf(reply.Coordinate.Group) is { } configuration && reply.ProvesItsCommit(configuration) };
        }
        catch (RequestException failure)
        {
            return new Ending(failure.MayHaveTakenEffect ? Fate.Unknown : Fate.NotTaken);
        }
    }
}

/// <summary>What became of a transfer, as far as anybody can know.</summary>
internal enum Fate
{
    /// <summary>The bank said that it is done.</summary>
    Acknowledged,

    /// <summary>The bank said no.</summary>
    Refused,

    /// <summary>It took place once or not at all.</summary>
    Unknown,

    /// <summary>It did not take place, for no fault of its own: nobody answered in time, or others were in its way.</summary>
    NotTaken,
}

/// <summary>How a transfer ended.</summary>
internal sealed record Ending(Fate Fate, BankResult Result = BankResult.None)
{
    /// <summary>Whether it had to be asked for later, because the answer was lost.</summary>
    public bool WasUnknown { get; init; }

    /// <summary>Proves by the certificates that came along that it is committed, given each group's configuration.</summary>
    public Func<Func<GroupId, GroupConfiguration?>, bool>? IsProven { get; init; }

    public static Ending Of(BankResult result) => new(result == BankResult.Done ? Fate.Acknowledged : Fate.Refused, result);
}

/// <summary>A replica as its vault sees it.</summary>
/// <param name="StoppedBecause">Empty while it runs.</param>
internal sealed record VaultView(NodeId Node, GroupId Group, LeaderEpoch Epoch, ReplicaRole Role, LogIndex Applied, string StoppedBecause)
{
    public bool IsInService => Role is ReplicaRole.Leader or ReplicaRole.Follower;
}

/// <summary>Something that befalls a vault and passes.</summary>
/// <param name="Name">What the vault is then, for people.</param>
internal sealed record Trouble(string Name, Func<NodeId, Task> BeginAsync, Func<NodeId, Task> EndAsync);

/// <summary>Where the bank runs: three vaults with replicas of the books, and what may happen to them.</summary>
internal interface IBankHost : IAsyncDisposable
{
    const int VaultCount = 3;

    /// <summary>A client that outlives every vault.</summary>
    ActorPhysicsClient Client { get; }

    /// <summary>Members, quorums and failure model of the only group, where there is only one.</summary>
    GroupConfiguration? Configuration => null;

    /// <summary>The same of each group: all that is needed to check a certificate.</summary>
    Task<Func<GroupId, GroupConfiguration?>> ConfigurationsAsync() => Task.FromResult<Func<GroupId, GroupConfiguration?>>(_ => Configuration);

    /// <summary>Who makes the bank's payouts; null where it makes none.</summary>
    PaymentProcess? Payments => null;

    /// <summary>What is done to vaults while money moves, in turn.</summary>
    ImmutableArray<Trouble> Troubles => [new Trouble("killed", CrashAsync, StartAsync)];

    Task<ImmutableArray<IBank>> OpenBranchesAsync(int count);

    /// <summary>Waits until nothing is left to be paid out. A branch must be open.</summary>
    Task WaitForPayoutsAsync() => Task.CompletedTask;

    /// <summary>Ends a vault like a crash: nothing is handed over, nobody is told.</summary>
    Task CrashAsync(NodeId id);

    /// <summary>Starts a vault from what it has on disk.</summary>
    Task StartAsync(NodeId id);

    /// <summary>The replicas of the vaults that run.</summary>
    Task<ImmutableArray<VaultView>> VaultsAsync();

    /// <summary>Compares the replicas with each other, once all have applied the same prefix of the log.</summary>
    Task<Finding> CompareAsync();
}

internal static class BankHostExtensions
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    /// <summary>Waits until all replicas of all vaults are in service, and have applied what their peers had by then.</summary>
    /// <returns>The vault that leads most.</returns>
    public static async Task<NodeId> WaitUntilWellAsync(this IBankHost host)
    {
        IGrouping<NodeId, VaultView>[] vaults = [];
        await WaitAsync(
            async () =>
            {
                vaults = [.. (await host.VaultsAsync()).GroupBy(replica => replica.Node)];
                return vaults.Length == IBankHost.VaultCount && vaults.All(vault => vault.Count() == vaults[0].Count() && vault.All(replica => replica.IsInService));
            },
            "not every replica is in service");

        ILookup<GroupId, LogIndex> applied = vaults.SelectMany(vault => vault).ToLookup(replica => replica.Group, replica => replica.Applied);
        ImmutableArray<VaultView> replicas = [];
        await WaitAsync(
            async () => (replicas = await host.VaultsAsync()).Length > 0 && replicas.All(replica => applied[replica.Group].All(index => replica.Applied >= index)),
            "not every replica has caught up");
        return replicas.GroupBy(replica => replica.Node).MaxBy(vault => vault.Count(replica => replica.Role == ReplicaRole.Leader))!.Key;
    }

    public static async Task WaitAsync(Func<Task<bool>> condition, string complaint, TimeSpan? patience = null)
    {
        TimeSpan most = patience ?? Patience;
        using var deadline = new CancellationTokenSource(most);
        while (!await condition())
        {
            if (deadline.IsCancellationRequested)
            {
                throw new TimeoutException($"After {most.TotalSeconds:0} s {complaint}.");
            }

            await Task.Delay(PollInterval, CancellationToken.None);
        }
    }
}
