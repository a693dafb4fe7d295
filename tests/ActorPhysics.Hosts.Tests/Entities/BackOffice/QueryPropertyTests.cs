using System.Buffers.Text;
using System.Linq.Expressions;
using System.Text;
using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities.People;
using ActorPhysics.Hosts.Tests.Entities.Shop;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit.Abstractions;
using static ActorPhysics.Hosts.Tests.Entities.EntityMigrationTests;

namespace ActorPhysics.Hosts.Tests.Entities.BackOffice;

/// <summary>Random queries from a front end, with LINQ over a list as the reference. <c>ACTORPHYSICS_SEED</c> chooses other cases.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class QueryPropertyTests(ITestOutputHelper output)
{
    private const string Hidden = "hidden";

    private readonly Random _random = new(Town.Seed);
    private readonly Dictionary<string, Bill> _bills = [];

    [Theory]
    [InlineData(25, false, false)]
    [InlineData(6, true, false)]
    [InlineData(8, true, true)]
    public async Task Queries_equal_linq(int rounds, bool hidesSome, bool areOutdated)
    {
        await using HostCluster cluster = await Customers.StartAsync(
            Host.Standalone,
            machines => _ = areOutdated ? machines.AddEntity<Holder<EarlierBill>>("bill") : machines.AddEntity<Holder<Bill>>("bill"));
        await FillAsync(cluster, hidesSome, areOutdated);
        await using ServiceProvider services = new ServiceCollection().AddSingleton<IEntityReadFilter, HidingFilter>().BuildServiceProvider();
        EntityStates<Bill> states = EntityClient.Remote(await cluster.ConnectAsync(), services).WithTimeout(Customers.Patience).States<Bill>("bill");
        var cases = new BillCases(_random);
        for (int round = 0; round < rounds; round++)
        {
            await AgreeAsync(states, cases.Unsorted());
            await AgreeInOrderAsync(states, cases.SortableByCents(), bill => bill.Cents, bill => $"{bill.Cents + 1000:0000}");
            await AgreeInOrderAsync(states, cases.SortableByName(), bill => bill.Name, RankOfName);
        }
    }

    [Fact]
    public async Task A_token_outlasts_a_split_and_another_order_of_the_listed_values()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone, machines => machines.AddEntity<Holder<Bill>>("bill"));
        await FillAsync(cluster, hidesSome: false, areOutdated: false);
        EntityStates<Bill> states = cluster.EntitiesOf(1).States<Bill>();
        long?[] amounts = [1, null, 255, -1];
        Expression<Func<Bill, bool>> listed = bill => amounts.Contains(bill.Cents) || bill.IsSent;
        Expression<Func<Bill, bool>> tagged = bill => amounts.Contains(bill.Cents) || bill.Tags.Contains("x");
        (EntityQuery<Bill> Query, Func<Bill, bool> Filter)[] Queries() =>
        [
            (states.Where(listed).OrderBy(bill => bill.Cents), listed.Compile()),
            (states.Where(tagged), tagged.Compile()),
            (states.Scan(tagged.Compile()), tagged.Compile()),
        ];
        EntityPage<Bill>[] firstPages = await Task.WhenAll(Queries().Select(each => each.Query.ReadAsync(limit: 9)));

        await cluster.SucceedsAsync("split", "entities", "1");
        Array.Reverse(amounts);

        foreach (((EntityQuery<Bill> query, Func<Bill, bool> filter), EntityPage<Bill> first) in Queries().Zip(firstPages))
        {
            AssertMatches(filter, [.. first.Items.Keys, .. await ReadPagesAsync(query, first.Next)]);
        }
    }

    /// <summary>Names sort by their UTF-8 bytes, and those with half a surrogate pair among the nulls.</summary>
    private static string RankOfName(Bill bill) =>
        bill.Name is null or [.., '\ud83d'] ? "" : $"x{Convert.ToHexString(Encoding.UTF8.GetBytes(bill.Name))}";

    private async Task FillAsync(HostCluster cluster, bool hidesSome, bool areOutdated)
    {
        await cluster.UntilEntitiesAreCurrentAsync();
        var cases = new BillCases(_random);
        List<Task> writes = [];
        for (int i = 0; i < 80; i++)
        {
            Bill bill = cases.NextBill();
            bool isHidden = hidesSome && _random.Next(3) == 0;
            writes.Add(cluster.EntitiesOf(1).Get("bill", isHidden ? $"{i}{Hidden}" : $"{i}").AskAsync(areOutdated ? EarlierBill.Of(bill) : bill));
            if (!isHidden)
            {
                _bills[$"{i}"] = bill;
            }
        }

        await Task.WhenAll(writes);
    }

    private async Task AgreeAsync(EntityStates<Bill> states, Expression<Func<Bill, bool>> question)
    {
        output.WriteLine($"{question}");
        Func<Bill, bool> filter = question.Compile();
        Bill[] matches = [.. _bills.Values.Where(filter)];
        EntityQuery<Bill> query = states.Where(question);
        EntityQuery<Bill> scan = states.Scan(filter, int.MaxValue);
        AssertMatches(filter, await ReadPagesAsync(query));
        AssertMatches(filter, await ReadPagesAsync(scan));
        AssertMatches(bill => filter(bill) && bill.Region > 1, await ReadPagesAsync(query.Scan(bill => bill.Region > 1, int.MaxValue)));
        Assert.Equal(matches.Length, await query.CountAsync());
        Assert.Equal(matches.Sum(bill => bill.Cents), await query.SumAsync(bill => bill.Cents ?? 0));
        Assert.Equal(matches.Min(bill => bill.Cents), await query.MinAsync(bill => bill.Cents));
        Assert.Equal(matches.Max(bill => bill.Score), await scan.MaxAsync(bill => bill.Score));
        Assert.Equal(
            matches.CountBy(bill => bill.Standing).ToDictionary(group => group.Key, group => (long)group.Value),
            await query.CountByAsync(bill => bill.Standing));
        Assert.Equal(
            matches.AggregateBy(bill => bill.Region, 0L, (sum, bill) => sum + (bill.Cents ?? 0)).ToDictionary(),
            await scan.SumByAsync(bill => bill.Region, bill => bill.Cents ?? 0));
    }

    private async Task AgreeInOrderAsync(
        EntityStates<Bill> states, Expression<Func<Bill, bool>> question, Expression<Func<Bill, object?>> member, Func<Bill, string> rank)
    {
        output.WriteLine($"{question}");
        bool isDescending = _random.Next(2) == 0;
        EntityQuery<Bill> query = isDescending ? states.Where(question).OrderByDescending(member) : states.Where(question).OrderBy(member);
        List<string> ids = await ReadPagesAsync(query);
        AssertMatches(question.Compile(), ids);
        List<string> ranks = ids.ConvertAll(id => rank(_bills[id]));
        Assert.Equal(isDescending ? ranks.OrderDescending(StringComparer.Ordinal) : ranks.Order(StringComparer.Ordinal), ranks);
        Assert.Equal(ids, await query.ReadAllAsync().Select(item => item.Key).ToListAsync());
        Assert.Equal(ids.Count, await query.CountAsync());
    }

    private void AssertMatches(Func<Bill, bool> filter, List<string> ids) => Assert.Equal(
        _bills.Where(bill => filter(bill.Value)).Select(bill => bill.Key).Order(StringComparer.Ordinal), ids.Order(StringComparer.Ordinal));

    private async Task<List<string>> ReadPagesAsync(EntityQuery<Bill> query, string? next = "")
    {
        List<string> ids = [];
        while (next is not null)
        {
            Assert.DoesNotContain(Hidden, Encoding.Latin1.GetString(Base64Url.DecodeFromChars(next)), StringComparison.Ordinal);
            int limit = 1 << _random.Next(6);
            (IReadOnlyDictionary<string, Bill> items, next) = await query.ReadAsync(next, limit);
            Assert.InRange(items.Count, 0, limit);
            ids.AddRange(items.Keys);
        }

        return ids;
    }

    private sealed class HidingFilter : IEntityReadFilter
    {
        public ValueTask<bool> AllowsAsync(EntityRead read, CancellationToken cancellation) =>
            new(!read.Id.EndsWith(Hidden, StringComparison.Ordinal));
    }
}
