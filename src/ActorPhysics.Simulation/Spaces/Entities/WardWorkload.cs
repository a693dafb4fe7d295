using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>
/// Handlers and callers add beds to two partitions, and each bed notes what its transaction's queries have found. Those
/// notes fit a serial order only if no query has missed a bed. Each bed costs a coin, and the wards begin with none.
/// </summary>
internal sealed class WardWorkload(SpaceRun run, SeededRandom random) : EntityWorkload(run, random)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private readonly List<Evidence> _faults = [];
    private readonly List<string> _acknowledged = [];
    private int _lastNumber;
    private int _audits;

    public override StateMachineRegistry Machines { get; } = Register();

    public override StateMachineRegistry NextMachines => field ??= AsNextBuild(Register());

    public override IServiceProvider? Services => null;

    public override EffectDeliverers Effects { get; } = new();

    public override Judgement Judge() => new([.. _faults.Take(1)]);

    protected override Task RoundAsync(EntityClient client)
    {
        int ward = Random.Below(2);
        var add = new AddBed(Ward.Ids[ward], ++_lastNumber, CountsOther: Random.OneIn(2), IsRefused: Random.OneIn(8));
        EntityRef own = client.Get<Ward>(add.Ward);
        return Random.Below(12) switch
        {
            < 3 => AddAsync(add, own.AskAsync(add)),
            < 6 => AddAsync(add, client.TransactAsync(transaction => AddInBodyAsync(client, transaction, add))),
            6 => AddAsync(add, client.TransactAsync(transaction => transaction.Get<Ward>(add.Ward).AskAsync(add))),
            7 => own.AskAsync(new AddBedLater(add with { IsRefused = false })),
            < 10 => own.AskAsync(new LendCoins(Ward.Ids[1 - ward], Random.Between(1, 9))),
            10 => AuditAsync("transaction", () => client.TransactAsync(
                _ => ReadAsync(client.States<WardState>(), client.States<BedState>()))),
            _ => AuditSnapshotAsync(client),
        };
    }

    protected override async Task CheckAsync(EntityClient client)
    {
        int audits = _audits;
        while (!await TryAsync(AuditSnapshotAsync(client)).ConfigureAwait(false) || _audits == audits)
        {
            await DelayAsync(client, Pause).ConfigureAwait(false);
        }
    }

    private static StateMachineRegistry Register() =>
        StateMachineRegistry.WithBuiltIns().AddEntity<Ward>(Ward.Name).AddEntity<Bed>(Bed.Name);

    /// <summary>A third entity pays, which no other transaction touches. So only the queries order these.</summary>
    private static async Task AddInBodyAsync(EntityClient client, EntityTransaction transaction, AddBed add)
    {
        await Ward.PlaceAsync(add, client.States<BedState>(), transaction.Get<Bed>).ConfigureAwait(true);
        await transaction.Get<Ward>($"payer {add.Number}").AskAsync(new MoveCoins(-1)).ConfigureAwait(true);
    }

    private async Task AddAsync(AddBed add, Task call)
    {
        await call.ConfigureAwait(false);
        _acknowledged.Add($"{add.Ward}:{add.Number}");
    }

    private static async Task<Census> ReadAsync(EntityStates<WardState> wards, EntityStates<BedState> beds)
    {
        List<KeyValuePair<string, BedState>> all = [];
        foreach (string ward in Ward.Ids)
        {
            await foreach (KeyValuePair<string, BedState> bed in
                beds.InPartition(ward).OrderBy(each => each.Place).ReadAllAsync().ConfigureAwait(true))
            {
                all.Add(bed);
            }
        }

        IEnumerable<string> payers = Ward.Ids.Concat(all.Select(bed => $"payer {bed.Key.Split(':')[1]}"));
        IReadOnlyDictionary<string, WardState> paid = await wards.GetManyAsync(payers).ConfigureAwait(true);
        return new Census(all, paid.Values.Sum(ward => ward.Coins));
    }

    private async Task AuditSnapshotAsync(EntityClient client)
    {
        try
        {
            await AuditAsync("snapshot", async () =>
            {
                EntitySnapshot snapshot = await client.SnapshotAsync().ConfigureAwait(false);
                return await ReadAsync(snapshot.States<WardState>(), snapshot.States<BedState>()).ConfigureAwait(false);
            }).ConfigureAwait(false);
        }
        catch (EntityException lost) when (lost.Failure == EntityFailure.Cliff)
        {
            Tally.Add("MomentLost");
        }
    }

    private async Task AuditAsync(string way, Func<Task<Census>> read)
    {
        string[] owed = [.. _acknowledged];
        (List<KeyValuePair<string, BedState>> beds, int coins) = await read().ConfigureAwait(false);
        BedState[][] wards = Array.ConvertAll(
            Ward.Ids, id => beds.Where(bed => bed.Key.Split(':')[0] == id).Select(bed => bed.Value).ToArray());
        string seen =
            $"a {way} saw {string.Join(" ", beds.Select(bed => $"{bed.Key}={bed.Value.Place}/{bed.Value.Others}"))}";
        Require(!owed.Except(beds.Select(bed => bed.Key), StringComparer.Ordinal)
            .Any(), $"{seen}, without an acknowledged bed");
        Require(!beds.Exists(bed => bed.Value.IsRefused), $"{seen}, with a refused bed");
        Require(coins == -beds.Count, $"{seen}, and {coins} coins");
        Require(
            Array.TrueForAll(
                wards, ward => ward.Select(bed => bed.Place).SequenceEqual(Enumerable.Range(1, ward.Length))),
            $"{seen}, so a query has missed a bed of its own ward");

        // Of two beds that have both counted the other's ward, exactly one has seen the other.
        IEnumerable<bool> areOrdered =
            from one in wards[0]
            from other in wards[1]
            where one.Others is not null && other.Others is not null
            select (one.Others >= other.Place) != (other.Others >= one.Place);
        Require(!areOrdered.Contains(false), $"{seen}, which is write skew between the wards");
        _audits++;
        Tally.Add("WardsAudited");
    }

    private void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            _faults.Add(new Evidence(Symptom.WrongResult, "Wards", otherwise, Run.Events.Now.SinceBeginning));
        }
    }

    private sealed record Census(List<KeyValuePair<string, BedState>> Beds, int Coins);
}
