using System.IO.Compression;
using System.Linq.Expressions;
using System.Text.Json;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Compatibility.Tests.Features;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Testing;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>Opens entities as the latest release wrote them.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ReleasedEntityTests : IDisposable
{
    private static readonly Dictionary<string, string[]> Received = new()
    {
        ["overdue"] = ["now||1"],
        ["waiting"] = ["soon|A|0"],
        ["periodic"] = ["tick||1", "tick||1", "tick||1"],
        ["receiver"] = ["first||1", "second|B|2"],
        ["payer"] = ["early|paid 900 Friday||False", "stolen||declined|False", "visa|paid 900 Friday||False"],
        ["giver"] = ["gift|paid 900 Friday GIFT||False"],
    };

    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-released-").FullName;

    public static IEnumerable<object[]> Stores => Release.Combine([Release.Latest], EntityContents.Stores);

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task Entities_keep_their_states_indexes_receipts_and_owed_work(string version, string store)
    {
        var set = new FeatureSet(store, HasEntities: true);
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf(version, $"{set.Name}.zip"), _folder);

        await CheckAsync(set, _folder, earlierStarts: 0);
        await CheckAsync(set, _folder, earlierStarts: 1);
    }

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task A_backup_restores_all_of_that_in_either_host(string version, string store)
    {
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf(version, $"{EntityContents.Backup}.zip"), _folder);
        string data = Path.Combine(_folder, "restored");

        BackupFile.RestoreWithErased(Path.Combine(_folder, EntityContents.Backup), data);

        await CheckAsync(new FeatureSet(store, HasEntities: true), data, earlierStarts: 0, isRestored: true);
    }

    public void Dispose()
    {
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task CheckAsync(FeatureSet set, string data, int earlierStarts, bool isRestored = false)
    {
        await using var cluster = new FeatureCluster(set, data) { Clock = set.IsAkka ? TimeProvider.System : new NextYear() };
        await cluster.StartAsync();
        EntityClient entities = cluster.Entities;
        if (isRestored)
        {
            await RestoredCalls.ReleaseAsync(cluster.Client);
        }

        // Only one entity of each kind is stored again, so the indexes then hold rows of both builds.
        await CheckIndexesAsync(entities);
        foreach (SpecimenKind kind in SpecimenKind.All)
        {
            Assert.Equal(ExpectedSpecimens.ByKind[kind.Name], await kind.ReadAsync(entities, "late"));
            Assert.Equal($"{2 + earlierStarts}: {ExpectedSpecimens.ByKind[kind.Name]}", await kind.VisitAsync(entities, "early"));
        }

        await CheckIndexesAsync(entities);
        await CheckOwedWorkAsync(entities.States<OfficeState>());
        await CheckReceiptsAsync(entities);
        if (earlierStarts == 0)
        {
            string file = await File.ReadAllTextAsync(Path.Combine(_folder, EntityContents.KeysFile));
            Dictionary<string, string> sent = JsonSerializer.Deserialize<Dictionary<string, string>>(file)!;
            Assert.All(cluster.Cards.Keys, call => Assert.Equal(sent[call.Key], call.Value));
        }
    }

    private static async Task CheckIndexesAsync(EntityClient entities)
    {
        await FindsBothAsync<PlainState>(state => state.Owner, "Zoë");
        await FindsBothAsync<PlainState>(state => state.Cents, 500L);
        await FindsBothAsync<PlainState>(state => state.IsOpen, true);
        await FindsBothAsync<PlainState>(state => state.Payday, DayOfWeek.Friday);
        await FindsBothAsync<PlainState>(state => state.Token, new Guid("00000000-0000-0000-0000-00000000002a"));
        await FindsBothAsync<PlainState>(state => state.Since, new DateOnly(2020, 2, 29));
        await FindsBothAsync<PlainState>(state => state.Tags, "milk");
        await FindsBothAsync<ExactState>(state => state.Labels, "red");
        await FindsBothAsync<FieldState>(state => state.Cents, 500L);
        await FindsBothAsync<FieldState>(state => state.Level, 3);
        Assert.Empty((await entities.States<PlainState>().FindAsync(state => state.Tags, "initial")).Items);

        async Task FindsBothAsync<TState>(Expression<Func<TState, object?>> member, object value)
            where TState : class
        {
            EntityPage<TState> found = await entities.States<TState>().FindAsync(member, value);
            Assert.Equal($"{member}: early late", $"{member}: {string.Join(' ', found.Items.Keys)}");
        }
    }

    private static async Task CheckOwedWorkAsync(EntityStates<OfficeState> offices)
    {
        foreach ((string id, string[] expected) in Received)
        {
            await EntityContents.UntilAsync(async () => (await offices.GetAsync(id))?.Received.Count >= expected.Length);
            Assert.Equal(expected, (await offices.GetAsync(id))!.Received);
        }

        await EntityContents.UntilAsync(async () => await offices.GetAsync("expiring") is null);
    }

    private static async Task CheckReceiptsAsync(EntityClient entities)
    {
        EntityRef till = entities.Get<Office>("till");
        Assert.Equal("not enough money", (await Assert.ThrowsAsync<RefusedException>(() => till.AskAsync(new Book(-5), "refused"))).Message);
        Assert.Equal(100, await till.AskAsync(new Book(100), "default"));
        Assert.Equal(120, await till.AskAsync(new Book(20, "Zoë"), "memo"));
        (long cents, Coupon coupon) = await till.AskAsync(EntityContents.Order, "order");
        Assert.Equal((123, "SALE"), (cents, coupon.Code));
        Assert.Equal(93, await EntityContents.TransferAsync(entities));
        Assert.Equal(EntityFailure.KeyReused, (await Assert.ThrowsAsync<EntityException>(() => till.AskAsync(new Book(101), "default"))).Failure);

        Assert.Equal(93, await till.AskAsync(new Book(0)));
        Assert.Equal(30, await entities.Get<Office>("payee").AskAsync(new Book(0)));
    }

    /// <summary>Receipts and messages do not age while their cluster is down, so the age of a data set must not matter.</summary>
    private sealed class NextYear : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddYears(1);
    }
}
