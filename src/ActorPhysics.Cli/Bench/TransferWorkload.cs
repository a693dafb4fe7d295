using System.Globalization;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Cli.Bench;

/// <summary>Transfers from one account to others: within one group, or, in a space, all of them in different shards as far as there are so many.</summary>
internal sealed class TransferWorkload(KvPlace place, KeyChooser chooser, int accounts, int parties, bool readsBalances) : IBenchWorkload
{
    // Nobody opens accounts: an absent one has 0, and all have credit.
    private const long Credit = -1_000_000_000_000;
    private const int MostDraws = 100;
    private const string Prefix = "account-";

    private ShardMap? _map;

    public string Name { get; } = $"transfer, {accounts} accounts{(place.Space is { } space ? $" of {space}" : "")}, {(readsBalances ? "with" : "without")} balances";

    public IReadOnlyList<string> Operations { get; } = ["transfer"];

    public async Task PrepareAsync(ActorPhysicsClient client, CancellationToken cancellation) =>
        _map = place.Space is { } name ? await new SpaceClient(client, name).MapAsync(cancellation: cancellation).ConfigureAwait(false) : null;

    public IWorkloadClient CreateClient(ActorPhysicsClient client, int number) => new TransferClient(this, client, SpaceOf(client), number);

    /// <summary>What all accounts have together is 0, unless money came into being or was lost.</summary>
    public async Task<string?> CheckAsync(ActorPhysicsClient client, CancellationToken cancellation)
    {
        long sum = 0;
        KvSpaceClient? space = SpaceOf(client);
        for (string? from = ""; from is not null;)
        {
            IEnumerable<KvItem> items;
            if (space is not null)
            {
                KvSpacePage page = await space.RangeAsync(from, prefix: Prefix, cancellation: cancellation).ConfigureAwait(false);
                (items, from) = (page.Items, page.Continuation);
            }
            else
            {
                Reply<KvResult> page = await new KvClient(client, place.Group).RangeAsync(from, prefix: Prefix, cancellation: cancellation).ConfigureAwait(false);
                (items, from) = (page.Result.Items, page.Result.More ? page.Result.Items[^1].Key + "\0" : null);
            }

            sum += items.Sum(item => long.Parse(item.Value.Span, CultureInfo.InvariantCulture));
        }

        return sum == 0 ? null : $"the balances add up to {sum}, not 0";
    }

    private KvSpaceClient? SpaceOf(ActorPhysicsClient client) => place.Space is { } name ? new KvSpaceClient(client, name) : null;

    private TransactionStep[] Draw(Random random, KvSpaceClient? space)
    {
        string payer = NameOf(chooser.Next(random));
        var names = new List<string>(parties) { payer };
        while (names.Count < parties)
        {
            names.Add(DrawAnother(random, names));
        }

        long amount = random.Next(1, 100);
        return [Add(space, payer, -amount * (parties - 1), Credit), .. names.Skip(1).Select(payee => Add(space, payee, amount, atLeast: null))];
    }

    private string DrawAnother(Random random, List<string> others)
    {
        string name = others[0];
        for (int draw = 0; draw < MostDraws && (others.Contains(name) || others.Exists(other => IsNeighbour(other, name))); draw++)
        {
            name = NameOf(draw < MostDraws / 2 ? chooser.Next(random) : random.Next(accounts));
        }

        return name;
    }

    private TransactionStep Add(KvSpaceClient? space, string account, long amount, long? atLeast)
    {
        TransactionStep step = space?.Add(account, amount, atLeast) ?? TransactionStep.Do(place.Group, KvCommands.Add(account, amount, atLeast));
        return readsBalances ? step : step.WithoutResult();
    }

    private bool IsNeighbour(string one, string other) =>
        _map is { } map && map.Shards.Length >= parties && map.Find(SpaceKey.OfText(one)).Group == map.Find(SpaceKey.OfText(other)).Group;

    private static string NameOf(int account) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{account}");

    private sealed class TransferClient(TransferWorkload workload, ActorPhysicsClient client, KvSpaceClient? space, int number) : IWorkloadClient
    {
        private readonly Random _random = new(number);

        public ValueTask<Reply<ReadOnlyMemory<byte>>> RunAsync(out int kind)
        {
            kind = 0;
            return TransferAsync();
        }

        private async ValueTask<Reply<ReadOnlyMemory<byte>>> TransferAsync()
        {
            TransactionOutcome outcome = await client.Transactions.ExecuteAsync(workload.Draw(_random, space)).ConfigureAwait(false);
            return outcome.IsCommitted ? default : throw new TransferFailedException(outcome);
        }
    }

    private sealed class TransferFailedException(TransactionOutcome outcome) : RequestException($"{outcome.Fate} {outcome.Reason} {outcome.Detail}".TrimEnd())
    {
        public override bool MayHaveTakenEffect { get; } = outcome.Fate == TransactionFate.Unknown;
    }
}
