using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;

namespace ActorPhysics.Compatibility.Tests.Entities;

/// <summary>What a data set of entities holds.</summary>
internal static class EntityContents
{
    public const string Backup = "entities-backup";

    /// <summary>Holds the idempotency keys that the release has sent, by card.</summary>
    public const string KeysFile = "call-keys.json";

    // After the writer has stopped.
    private static readonly TimeSpan Later = TimeSpan.FromMinutes(1);

    public static IReadOnlyList<string> Stores { get; } = ["write-ahead", "akka-wal"];

    public static Order Order => new(new() { ["tea"] = 2, ["jam"] = 1 }, Coupon.Of("SALE"), DayOfWeek.Monday);

    public static string Settings(string storage) => $$"""
        actorphysics {
          config.group = 2
          groups = [ { id = 2, name = config, machine = config } ]
          spaces = [ { name = entities, machine = entities, shards = 2, replicas = 1, storage = {{storage}} } ]
        }
        """;

    public static void Register(StateMachineRegistry machines)
    {
        machines.AddEntity<Office>("office");
        foreach (SpecimenKind kind in SpecimenKind.All)
        {
            kind.Register(machines);
        }
    }

    public static Task<long> TransferAsync(EntityClient entities) =>
        entities.TransactAsync("transfer", new { Cents = 30, To = "payee" }, async transaction =>
        {
            await transaction.Get<Office>("payee").AskAsync(new Book(30));
            return await transaction.Get<Office>("till").AskAsync(new Book(-30));
        });

    public static async Task WriteAsync(EntityClient entities, CardService cards, string folder)
    {
        Office.IsClosed = true;
        await Task.WhenAll(SpecimenKind.All.Select(kind => kind.VisitAsync(entities, "early")));
        await WriteReceiptsAsync(entities);
        await WriteOwedWorkAsync(entities);

        // Calls of one entity go in order, so the answers for "early" and "stolen" are committed by then.
        await UntilAsync(() => Task.FromResult(cards.Keys.Count == 4));
        await File.WriteAllTextAsync(Path.Combine(folder, KeysFile), JsonSerializer.Serialize(cards.Keys));

        // Enough for a snapshot of each shard.
        for (int i = 0; i < 45; i++)
        {
            await entities.Get<Office>($"filler/{i}").AskAsync(new Book(1));
        }

        await Task.WhenAll(SpecimenKind.All.Select(kind => kind.VisitAsync(entities, "late")));
    }

    public static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (!await condition())
        {
            await Task.Delay(50, deadline.Token);
        }
    }

    private static async Task WriteReceiptsAsync(EntityClient entities)
    {
        EntityRef till = entities.Get<Office>("till");
        Task refused = till.AskAsync(new Book(-5), "refused");
        await refused.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await till.AskAsync(new Book(100), "default");
        await till.AskAsync(new Book(20, "Zoë"), "memo");
        await till.AskAsync(Order, "order");
        await TransferAsync(entities);
    }

    private static async Task WriteOwedWorkAsync(EntityClient entities)
    {
        (string Id, object Request)[] calls =
        [
            ("overdue", new Remind(new Letter("now"), TimeSpan.Zero)),
            ("waiting", new Remind(new Letter("soon", Coupon.Of("A"), Copies: 0), Later)),
            ("waiting", new Remind(new Letter("never"), TimeSpan.FromDays(36_500))),
            ("periodic", new Remind(new Letter("tick"), Later, Period: TimeSpan.FromMilliseconds(50))),
            ("expiring", new Expire(Later)),
            ("sender", new Forward("receiver", new Letter("first"))),
            ("sender", new Forward("receiver", new Letter("second", Coupon.Of("B"), Copies: 2))),
            ("payer", new Pay("early")),
            ("payer", new Pay("stolen")),
            ("payer", new Pay("visa")),
            ("giver", new Pay("gift")),
        ];
        foreach ((string id, object request) in calls)
        {
            await entities.Get<Office>(id).AskAsync(request);
        }
    }
}
