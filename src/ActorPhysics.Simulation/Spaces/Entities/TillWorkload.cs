using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>
/// Transactions move coins between <see cref="Till"/>s, and audits count them meanwhile. All tills together have none.
/// The first two share one limit of debt, which write skew would break.
/// </summary>
internal sealed class TillWorkload(SpaceRun run, SeededRandom random) : EntityWorkload(run, random)
{
    private const int MaxDebt = 100;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly string[] Ids = ["a", "b", "c", "d", "e"];

    private readonly List<Evidence> _faults = [];
    private int _acknowledgedMoves;

    public override StateMachineRegistry Machines { get; } = Register();

    public override StateMachineRegistry NextMachines => field ??= AsNextBuild(Register());

    public override IServiceProvider? Services => null;

    public override EffectDeliverers Effects { get; } = new();

    public override Judgement Judge() => new([.. _faults.Take(1)]);

    protected override Task RoundAsync(EntityClient client) => Random.Below(15) switch
    {
        < 3 => BorrowAsync(client, Random.Below(2)),
        < 6 => PayAsync(client, Random.Pick(Ids[2..]), Random.OneIn(4) ? Ids : [Random.Pick(Ids)]),
        < 8 => AuditAsync("transaction", () => client.TransactAsync(_ => GetAllAsync(client.States<TillState>()))),
        8 => AuditSnapshotAsync(client),
        9 => AuditAsync("sorted scan", () => SortAsync(client)),
        10 => SumAsync(client),
        11 => CountAsync(client),
        12 => AuditAsync(
            "list", async () => InOrder((await client.States<TillState>().ListAsync().ConfigureAwait(false)).Items)),
        13 => AuditAsync("get of many", async () =>
            InOrder(await client.States<TillState>().GetManyAsync(Ids).ConfigureAwait(false))),
        _ => StreamAsync(client),
    };

    protected override async Task CheckAsync(EntityClient client)
    {
        while (!await TryAsync(AuditAsync("sorted scan", () => SortAsync(client))).ConfigureAwait(false))
        {
            await DelayAsync(client, Pause).ConfigureAwait(false);
        }
    }

    private static StateMachineRegistry Register() => StateMachineRegistry.WithBuiltIns().AddEntity<Till>(Till.Name);

    private static TillState[] InOrder(IReadOnlyDictionary<string, TillState> tills) =>
        Array.ConvertAll(Ids, id => tills.GetValueOrDefault(id) ?? new TillState());

    private static async Task<TillState[]> GetAllAsync(EntityStates<TillState> tills)
    {
        List<TillState> all = [];
        foreach (string id in Ids)
        {
            all.Add(await tills.GetAsync(id).ConfigureAwait(true) ?? new TillState());
        }

        return [.. all];
    }

    private static async Task<TillState[]> SortAsync(EntityClient client)
    {
        EntityPage<TillState> page = await client.States<TillState>().Scan(_ => true).OrderBy(till => till.Moves)
            .ReadAsync().ConfigureAwait(false);
        return InOrder(page.Items);
    }

    /// <summary>Takes all that the limit allows from one of the first two tills, and only reads the other.</summary>
    private async Task BorrowAsync(EntityClient client, int from)
    {
        await client.TransactAsync(async transaction =>
        {
            EntityStates<TillState> tills = client.States<TillState>();
            TillState?[] both = await Task.WhenAll(tills.GetAsync(Ids[0]), tills.GetAsync(Ids[1])).ConfigureAwait(true);
            int coins = MaxDebt + both.Sum(till => till?.Coins ?? 0);
            await transaction.Get<Till>(Ids[from]).AskAsync(new MoveCoins(-coins)).ConfigureAwait(true);
            await transaction.Get<Till>(Ids[from + 2]).AskAsync(new MoveCoins(coins)).ConfigureAwait(true);
        }).ConfigureAwait(false);
        _acknowledgedMoves += 2;
    }

    private async Task PayAsync(EntityClient client, string payer, string[] payees)
    {
        int coins = Random.Between(1, 9);
        await client.TransactAsync(transaction => Task.WhenAll(payees.SelectMany(payee => new[]
        {
            transaction.Get<Till>(payer).AskAsync(new MoveCoins(-coins)),
            transaction.Get<Till>(payee).AskAsync(new MoveCoins(coins)),
        }))).ConfigureAwait(false);
        _acknowledgedMoves += 2 * payees.Length;
    }

    /// <param name="read">Returns the tills in the order of their ids.</param>
    private async Task AuditAsync(string way, Func<Task<TillState[]>> read)
    {
        int fewestMoves = _acknowledgedMoves;
        TillState[] tills = await read().ConfigureAwait(false);
        string seen = $"a {way} saw {string.Join(", ", tills.Select(till => $"{till.Coins} after {till.Moves}"))}";
        Require(tills.Sum(till => till.Coins) == 0, $"{seen}, which is half a transfer");
        Require(tills[0].Coins + tills[1].Coins >= -MaxDebt, $"{seen}, which is too much debt");
        Require(tills.Sum(till => till.Moves) >= fewestMoves, $"{seen}, though {fewestMoves} moves were acknowledged");
        Tally.Add("TillsAudited");
    }

    private async Task AuditSnapshotAsync(EntityClient client)
    {
        try
        {
            await AuditAsync("snapshot", ReadAsync).ConfigureAwait(false);
        }
        catch (EntityException lost) when (lost.Failure == EntityFailure.Cliff)
        {
            Tally.Add("MomentLost");
        }

        async Task<TillState[]> ReadAsync()
        {
            EntityStates<TillState> tills = (await client.SnapshotAsync().ConfigureAwait(false)).States<TillState>();
            TillState[] all = await GetAllAsync(tills).ConfigureAwait(false);
            await DelayAsync(client, Random.Exponential(Pause)).ConfigureAwait(false);
            int moves = await tills.Scan(_ => true).SumAsync(till => till.Moves).ConfigureAwait(false);
            Require(moves == all.Sum(till => till.Moves), $"a snapshot has changed to {moves} moves");
            return all;
        }
    }

    /// <summary>The two ranges are read one after the other, and tills go from one to the other.</summary>
    private async Task SumAsync(EntityClient client)
    {
        int coins = await client.States<TillState>().Where(till => till.Coins != 0).SumAsync(till => till.Coins)
            .ConfigureAwait(false);
        Require(coins == 0, $"a sum gave {coins} coins");
    }

    /// <summary>With a scan it reads a till at a time, at a moment that the shards keep.</summary>
    private async Task StreamAsync(EntityClient client)
    {
        EntityQuery<TillState> query = client.States<TillState>().Where(till => till.Coins != 0);
        try
        {
            List<KeyValuePair<string, TillState>> tills = await (Random.OneIn(2) ? query : query.Scan(_ => true, 20))
                .ReadAllAsync().ToListAsync().ConfigureAwait(false);
            Require(tills.Sum(till => till.Value.Coins) == 0,
                $"a query gave {string.Join(", ", tills.Select(till => till.Value.Coins))}");
        }
        catch (EntityException lost) when (lost.Failure == EntityFailure.Cliff)
        {
            Tally.Add("MomentLost");
        }
    }

    private async Task CountAsync(EntityClient client)
    {
        long odd = await client.States<TillState>().Where(till => till.IsOdd).CountAsync().ConfigureAwait(false);
        Require(long.IsEvenInteger(odd), $"a count gave {odd} odd tills");
    }

    private void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            _faults.Add(new Evidence(Symptom.WrongResult, "Tills", otherwise, Run.Events.Now.SinceBeginning));
        }
    }
}
