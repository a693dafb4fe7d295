using System.Text.Json;
using ActorPhysics.Compatibility.Tests.Features;
using ActorPhysics.Entities;

namespace ActorPhysics.Compatibility.Tests.Service;

/// <summary>The positions that an application has kept by itself, and the time at which it did.</summary>
internal sealed record Bookmarks(string Events, string Watch, DateTimeOffset Time)
{
    public const string FileName = "bookmarks.json";
}

/// <summary>What a data set of a service holds.</summary>
internal static class ServiceContents
{
    public const string Template = "template-service";
    public const string Standalone = "standalone-service";
    public const string Consumer = "mail";

    /// <summary>How many of Anna's purchases the projection, the consumer and the bookmarks have passed.</summary>
    public const int Followed = 30;

    public const int Purchases = 33;

    public static FeatureCluster StandaloneIn(string folder) => new(new FeatureSet("write-ahead", HasEntities: true), folder)
    {
        RegisterEntities = machines => machines.AddEntity<Customer>(Customer.TypeName),
    };

    /// <param name="waitForArchive">Returns when all that was written so far can be restored.</param>
    public static async Task WriteAsync(EntityClient entities, string folder, Func<Task> waitForArchive)
    {
        using IDisposable tenant = RequestValues.Set("tenant", "acme");
        await waitForArchive();
        foreach (string id in (string[])["anna", "ben", "carl", "gone"])
        {
            await entities.Get<Customer>(id).AskAsync(new Join("Oslo", $"{id}@example.com"));
        }

        await entities.Get<Customer>("ben").AskAsync(new Buy(200));
        await entities.Get<Customer>("gone").AskAsync(new Buy(300));
        await entities.Get<Customer>("gone").AskAsync(new Forget());
        await BuyAsync(entities, 1, Followed);
        await waitForArchive();
        await FollowAsync(entities, folder);

        // Carl's part of the survey is answered, and Ben's is not.
        Customer.Silent = "ben";
        await entities.Get<Customer>("asker").AskAsync(new Survey(["ben"]));
        await entities.Get<Customer>("surveyor").AskAsync(new Survey(["ben", "carl"]));
        await BuyAsync(entities, Followed + 1, Purchases);
        await ConsumeThroughAsync(entities, Followed);
        await waitForArchive();
    }

    /// <summary>Runs the projection until it has one of Anna's purchases, and returns all that it has of hers.</summary>
    public static async Task<string> ProjectThroughAsync(EntityClient entities, string folder, int last)
    {
        var report = new SalesReport(folder);
        using var stop = new CancellationTokenSource();
        Task projecting = entities.Events<Bought>(Customer.TypeName).ProjectAsync(SalesReport.Name, report.Projection, stop.Token);
        Task<string> rows = report.ReadThroughAsync("anna", last);
        await await Task.WhenAny(projecting, rows);
        await stop.CancelAsync();
        await projecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await rows;
    }

    /// <summary>Runs the consumer until it meets a later purchase of Anna's, and returns those that it has passed.</summary>
    public static async Task<List<int>> ConsumeThroughAsync(EntityClient entities, int last)
    {
        List<int> passed = [];
        using var deadline = new CancellationTokenSource(FeatureCluster.Timeout);
        try
        {
            await entities.Events<Bought>(Customer.TypeName).ConsumeAsync(Consumer, HandleAsync, deadline.Token);
        }
        catch (EndOfStreamException)
        {
            // The position before the failing event is stored.
        }

        return passed;

        Task HandleAsync(EntityEvent<Bought> happened, CancellationToken cancellation)
        {
            if (happened is { Id: "anna", Value.Cents: var cents })
            {
                passed.Add(cents <= last ? cents : throw new EndOfStreamException());
            }

            return Task.CompletedTask;
        }
    }

    private static async Task BuyAsync(EntityClient entities, int first, int last)
    {
        for (int number = first; number <= last; number++)
        {
            await Purchase.MakeAsync(entities, number);
        }
    }

    private static async Task FollowAsync(EntityClient entities, string folder)
    {
        DateTimeOffset time = DateTimeOffset.UtcNow;
        await ProjectThroughAsync(entities, folder, Followed);
        EntityEvent<Bought> last = await entities.Events<Bought>(Customer.TypeName).FollowAsync().FirstAsync(each => each.Number == Followed);
        EntityChange<CustomerState> seen = await entities.States<CustomerState>().WatchAsync("anna").FirstAsync();
        await File.WriteAllTextAsync(Path.Combine(folder, Bookmarks.FileName), JsonSerializer.Serialize(new Bookmarks(last.Token, seen.Token, time)));
    }
}
