using System.Buffers.Text;
using System.IO.Hashing;
using System.Linq.Expressions;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Hosts.Tests.Entities.Shop;
using static ActorPhysics.Hosts.Tests.Entities.EntityMigrationTests;

namespace ActorPhysics.Hosts.Tests.Entities.BackOffice;

/// <summary>What a query refuses, and how a scan is bounded.</summary>
public sealed class QueryLimitTests(QueryLimitTests.Office office) : IClassFixture<QueryLimitTests.Office>
{
    private const int Stored = 300;

    private EntityStates<Bill> Bills => office.Entities.States<Bill>();

    [Fact]
    public async Task What_an_index_would_answer_wrongly_is_refused_with_the_reason()
    {
        HashSet<string> anyCase = new(StringComparer.OrdinalIgnoreCase) { "anna" };
        ICollection<string> keys = anyCase.ToDictionary(name => name, StringComparer.OrdinalIgnoreCase).Keys;
        double?[] scores = [double.NaN];
        await RefusesAsync("Pass StringComparison.Ordinal", bill => bill.Name!.StartsWith("an", StringComparison.OrdinalIgnoreCase));
        await RefusesAsync("CompareOrdinal", bill => string.Compare(bill.Name, "a", StringComparison.OrdinalIgnoreCase) > 0);
        await RefusesAsync("at most 256 bytes", bill => bill.Name!.StartsWith(new string('n', 257), StringComparison.Ordinal));
        await RefusesAsync("half a surrogate", bill => bill.Name!.StartsWith('\ud83d'));
        await RefusesAsync("U+D800", bill => string.CompareOrdinal(bill.Name, "\uffff") > 0);
        await RefusesAsync("comparer", bill => anyCase.Contains(bill.Name!));
        await RefusesAsync("comparer", bill => keys.Contains(bill.Name!));
        await RefusesAsync("No index can answer", bill => bill.Tags.Contains("x", StringComparer.OrdinalIgnoreCase));
        await RefusesAsync("No index can answer", bill => bill.Name!.Contains("nn"));
        await RefusesAsync("NaN", bill => scores.Contains(bill.Score));
        await RefusesAsync("NaN", bill => bill.Score != scores[0]);
        await RefusesAsync("negated", bill => !(bill.Cents < 1));
        await RefusesAsync("negated", bill => !bill.Tags.Contains("x"));
        await RefusesAsync("Scan", bill => bill.Tags.Contains("x") && bill.IsSent);
        await RefusesAsync("Contains", bill => bill.Standing != Standing.Paid && bill.Cents > 0);
        await RefusesAsync("[OrderedIndex(nameof(Former))]", bill => bill.IsSent || bill.Former == null);
        await RefusesAsync("selects every Bill", bill => bill.IsSent || scores.Length == 1);
        await RefusesAsync("comparer", () => office.Entities.States<Labelled>().Where(each => each.Labels.Contains("x")).ReadAsync());
        EntityQuery<Bill> closed = Bills.Where(bill => bill.Standing == Standing.Paid || bill.Standing == Standing.Void);
        await RefusesAsync("equality only", () => closed.OrderBy(bill => bill.Standing).ReadAsync());
    }

    [Fact]
    public async Task A_query_reads_up_to_128_ranges()
    {
        List<long?> amounts = [.. Enumerable.Range(0, 128)];
        Assert.Equal(128, await Bills.Where(bill => amounts.Contains(bill.Cents)).ReadAllAsync().CountAsync());
        await RefusesAsync("at most 128", bill => !amounts.Contains(bill.Cents));
        await RefusesAsync("at most 128", bill => amounts.Contains(bill.Cents) || bill.IsSent);
        await RefusesAsync("at most 128", bill => Enumerable.Range(0, int.MaxValue).Contains(bill.Region));
    }

    [Fact]
    public async Task A_sum_refuses_an_overflow_a_null_key_and_too_many_groups()
    {
        EntityQuery<Bill> some = Bills.Where(bill => bill.Cents < 2);
        await Assert.ThrowsAsync<OverflowException>(() => some.SumAsync(_ => int.MaxValue));
        await Assert.ThrowsAsync<OverflowException>(() => some.SumByAsync(bill => bill.Region, _ => int.MaxValue));
        await Assert.ThrowsAsync<InvalidOperationException>(() => some.CountByAsync(_ => (string)null!));
        Assert.Equal(10_000, (await GroupAsync(10_000)).Count);
        await Assert.ThrowsAsync<InvalidOperationException>(() => GroupAsync(10_001));

        static Task<Dictionary<int, int>> GroupAsync(int groups) =>
            GroupSums.AddAsync(AsyncEnumerable.Range(0, groups).Select(i => KeyValuePair.Create("", i)), i => i, i => i);
    }

    [Fact]
    public async Task A_released_token_is_taken_and_one_of_another_query_is_not()
    {
        byte[] anna = [2, .. "anna"u8, 0, 1];
        string released = Base64Url.EncodeToString([.. XxHash32.Hash([.. "\u0002sname False"u8, .. anna]), .. anna, .. "bill/000"u8, 0]);
        EntityQuery<Bill> query = Bills.Where(bill => bill.Name == "anna");
        Assert.Equal(released, (await query.ReadAsync(limit: 1)).Next);
        Assert.Equal(["001"], (await query.ReadAsync(released, limit: 1)).Items.Keys);
        await EntityCluster.FailsAsync(EntityFailure.InvalidRequest, () => Bills.Scan(_ => true).ReadAsync(released));
        await EntityCluster.FailsAsync(
            EntityFailure.InvalidRequest, () => Bills.Where(bill => bill.Name == "anna" || bill.IsSent).ReadAsync(released));
    }

    [Fact]
    public async Task A_bound_may_move_between_pages_unless_that_could_lose_a_match()
    {
        string? simple = (await Bills.Where(bill => bill.Cents < 2).ReadAsync(limit: 1)).Next;
        Assert.Equal(["001", "002"], (await Bills.Where(bill => bill.Cents < 3).ReadAsync(simple)).Items.Keys);

        string? overlapping = (await Bills.Where(bill => bill.Cents < 2 || !bill.IsSent).ReadAsync(limit: 1)).Next;
        await EntityCluster.FailsAsync(
            EntityFailure.InvalidRequest, () => Bills.Where(bill => bill.Cents < 3 || !bill.IsSent).ReadAsync(overlapping));
    }

    [Fact]
    public async Task A_scan_reports_its_progress_and_stops_when_it_is_cancelled()
    {
        List<ScanProgress> reports = [];
        Assert.Equal(10, await Bills.Scan(bill => bill.Cents < 10, progress: new Reporter(reports.Add)).CountAsync());
        Assert.Equal(new ScanProgress(Stored, 10), reports[^1]);

        using var stop = new CancellationTokenSource();
        int examined = 0;
        EntityQuery<Bill> slow = Bills.Scan(_ => ++examined < 0, statesPerSecond: 100, new Reporter(_ => stop.Cancel()));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => slow.CountAsync(stop.Token));
        Assert.InRange(examined, 1, Stored / 2);
    }

    [Fact]
    public async Task A_scan_gives_a_token_also_while_nothing_matches()
    {
        EntityPage<Bill> first = await Bills.Scan(bill => bill.Cents == Stored - 1, statesPerSecond: 200).ReadAsync();
        Assert.Empty(first.Items);
        Assert.NotNull(first.Next);
        Assert.Equal(["299"], (await Bills.Scan(bill => bill.Cents == Stored - 1).ReadAsync(first.Next)).Items.Keys);
    }

    [Fact]
    public void A_scan_pauses_for_the_time_that_its_rate_leaves_over()
    {
        var scan = new ScanSettings<Bill>(_ => true, StatesPerSecond: 100, Progress: null);
        Assert.Equal(TimeSpan.FromSeconds(2), scan.PauseAfter(rows: 300, TimeSpan.FromSeconds(1)));
        Assert.Equal(TimeSpan.Zero, scan.PauseAfter(rows: 300, TimeSpan.FromSeconds(4)));
        Assert.Throws<ArgumentOutOfRangeException>(() => Bills.Scan(_ => true, statesPerSecond: 0));
        Assert.Throws<InvalidOperationException>(() => Bills.Scan(_ => true).Scan(_ => true));
    }

    private static async Task RefusesAsync(string reason, Func<Task> read) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<ArgumentException>(read)).Message, StringComparison.Ordinal);

    private Task RefusesAsync(string reason, Expression<Func<Bill, bool>> filter) => RefusesAsync(reason, () => Bills.Where(filter).ReadAsync());

    public sealed class Labelled
    {
        [Indexed] public HashSet<string> Labels { get; } = new(StringComparer.OrdinalIgnoreCase);
    }

    public sealed class Office : IAsyncLifetime
    {
        private HostCluster _cluster = null!;

        public EntityClient Entities => _cluster.EntitiesOf(1);

        public async Task InitializeAsync()
        {
            _cluster = await Customers.StartAsync(
                Host.Standalone, machines => machines.AddEntity<Holder<Bill>>("bill").AddEntity<Holder<Labelled>>("labelled"));
            await Task.WhenAll(
                Enumerable.Range(0, Stored).Select(i => Entities.Get<Holder<Bill>>($"{i:000}").AskAsync(new Bill { Name = "anna", Cents = i })));
        }

        public async Task DisposeAsync() => await _cluster.DisposeAsync();
    }

    private sealed class Reporter(Action<ScanProgress> report) : IProgress<ScanProgress>
    {
        public void Report(ScanProgress value) => report(value);
    }
}
