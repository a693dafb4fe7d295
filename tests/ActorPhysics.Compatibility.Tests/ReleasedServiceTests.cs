using System.IO.Compression;
using System.Text.Json;
using ActorPhysics.Compatibility.Tests.Features;
using ActorPhysics.Compatibility.Tests.Service;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using static ActorPhysics.Compatibility.Tests.Service.Purchase;
using static ActorPhysics.Compatibility.Tests.Service.ServiceContents;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>Opens a service's data, its report and its archive, as the latest release wrote them.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ReleasedServiceTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-released-").FullName;

    public static TheoryData<string> Versions => [Release.Latest];

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task The_templates_node_keeps_its_contents_and_its_followers_and_continues_its_archive(string version)
    {
        Bookmarks bookmarks = await ExtractAsync(version, Template);
        for (int earlierStarts = 0; earlierStarts < 2; earlierStarts++)
        {
            await using TemplateService service = await TemplateService.StartInAsync(_folder);
            await CheckAndBuyAsync(service.Entities, Purchases + earlierStarts);
            await CheckFollowersAsync(service.Entities, bookmarks, earlierStarts);
            await TemplateService.WaitForArchiveAsync(service.Entities, _folder);
        }

        await using TemplateService restored = await TemplateService.RestoreAsync(_folder);
        await CheckAndBuyAsync(restored.Entities, Purchases + 2);
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task A_standalone_node_keeps_its_contents_and_its_followers(string version)
    {
        Bookmarks bookmarks = await ExtractAsync(version, Standalone);
        for (int earlierStarts = 0; earlierStarts < 2; earlierStarts++)
        {
            await using FeatureCluster cluster = StandaloneIn(_folder);
            await cluster.StartAsync();
            await CheckAndBuyAsync(cluster.Entities, Purchases + earlierStarts);
            await CheckFollowersAsync(cluster.Entities, bookmarks, earlierStarts);
        }
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task An_archive_restores_its_last_point_and_an_earlier_time(string version)
    {
        Bookmarks bookmarks = await ExtractAsync(version, Template);

        await using TemplateService latest = await TemplateService.RestoreAsync(_folder);
        await using TemplateService earlier = await TemplateService.RestoreAsync(_folder, $"{bookmarks.Time:O}");

        await CheckAndBuyAsync(latest.Entities, Purchases);
        await CheckPurchasesAsync(earlier.Entities, Followed);
    }

    public void Dispose()
    {
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        Directory.Delete(_folder, recursive: true);
    }

    private static async Task CheckAndBuyAsync(EntityClient entities, int purchases)
    {
        using IDisposable tenant = RequestValues.Set("tenant", "acme");

        // These repeat a call and a transaction of the release.
        Assert.Equal(TotalOf(1), await MakeAsync(entities, 1));
        Assert.Equal(TotalOf(2), await MakeAsync(entities, 2));
        await CheckPurchasesAsync(entities, purchases);
        await Assert.ThrowsAsync<RefusedException>(() => entities.Get<Customer>("dora").AskAsync(new Join("Rome", "carl@example.com")));
        await entities.Get<Customer>("dora").AskAsync(new Join("Rome", "gone@example.com"));
        Assert.True((await entities.Events<Bought>(Customer.TypeName).HistoryAsync("gone").SingleAsync()).IsErasure);
        Assert.Equal(["ben 200"], await AnswersOfAsync(entities, "asker"));
        Assert.Equal(["ben 200", "carl 0"], await AnswersOfAsync(entities, "surveyor"));

        await MakeAsync(entities, purchases + 1);
        await CheckPurchasesAsync(entities, purchases + 1);
    }

    private static async Task CheckPurchasesAsync(EntityClient entities, int purchases)
    {
        EntityPage<CustomerState> page =
            await entities.States<CustomerState>().Where(each => each.City == "Oslo").OrderBy(each => each.Total).ReadAsync();
        Assert.Equal([("carl", 0), ("ben", 200), ("anna", TotalOf(purchases))], page.Items.Select(each => (each.Key, each.Value.Total)));
        Assert.Equal(Customer.Terms, page.Items["anna"].Terms);
        Assert.Equal($"{ListOf(purchases)} last {purchases - 1},{purchases}", await entities.Get<Customer>("anna").AskAsync(new ListItems()));

        List<EntityEvent<Bought>> history = await entities.Events<Bought>(Customer.TypeName).HistoryAsync("anna").ToListAsync();
        Assert.Equal(
            Enumerable.Range(1, purchases).Select(number => $"{number} {number} acme"),
            history.Select(each => $"{each.Number} {each.Value!.Cents} {each.Values["tenant"]}"));
    }

    private static async Task<List<string>> AnswersOfAsync(EntityClient entities, string id)
    {
        using var deadline = new CancellationTokenSource(FeatureCluster.Timeout);
        return (await entities.States<CustomerState>().WaitUntilAsync(id, state => state.Answers.Count > 0, deadline.Token)).Answers;
    }

    private async Task CheckFollowersAsync(EntityClient entities, Bookmarks bookmarks, int earlierStarts)
    {
        int last = Purchases + earlierStarts + 1;
        Assert.Equal(ListOf(last), await ProjectThroughAsync(entities, _folder, last));
        Assert.Equal([Followed + earlierStarts + 1], await ConsumeThroughAsync(entities, Followed + earlierStarts + 1));

        using var deadline = new CancellationTokenSource(FeatureCluster.Timeout);
        EntityEvent<Bought> next = await entities.Events<Bought>(Customer.TypeName)
            .FollowAsync(bookmarks.Events, deadline.Token).FirstAsync(each => each.Id == "anna", deadline.Token);
        EntityChange<CustomerState> change =
            await entities.States<CustomerState>().WatchAsync("anna", bookmarks.Watch, deadline.Token).FirstAsync(deadline.Token);
        Assert.Equal(Followed + 1, next.Number);
        Assert.Equal(TotalOf(Followed + 1), change.State!.Total);
    }

    private async Task<Bookmarks> ExtractAsync(string version, string name)
    {
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf(version, $"{name}.zip"), _folder);
        return JsonSerializer.Deserialize<Bookmarks>(await File.ReadAllTextAsync(Path.Combine(_folder, Bookmarks.FileName)))!;
    }
}
