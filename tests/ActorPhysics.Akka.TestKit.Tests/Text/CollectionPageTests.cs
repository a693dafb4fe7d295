using ActorPhysics.Entities;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.Tests.Text;

public sealed class CollectionPageTests
{
    [Fact]
    public async Task A_read_begins_anywhere_and_a_list_ends_at_the_length_that_it_had()
    {
        await using DiaryApp app = await Shelf<string>.StartAsync();
        EntityRef shelf = app.Entities.Get("shelf", "a");
        Assert.Empty(await shelf.ReadListAsync<string>("list").ToArrayAsync());
        await shelf.AskAsync(new Fill<string>("old", Times: 600));

        List<string> read = [];
        await foreach (string item in shelf.ReadListAsync<string>("list", from: 10))
        {
            read.Add(item);
            await (read.Count == 1 ? shelf.AskAsync(new Fill<string>("new", Times: 300)) : Task.CompletedTask);
        }

        Assert.Equal(Enumerable.Repeat("old", 590), read);
        Assert.Empty(await shelf.ReadListAsync<string>("list", from: 900).ToArrayAsync());
        Assert.Equal(
            Enumerable.Range(8, 892).Select(number => $"я{number:D4}"),
            await shelf.ReadMapAsync<string>("map", after: "я0007").Select(pair => pair.Key).ToArrayAsync());
        Assert.Throws<ArgumentException>(() => shelf.ReadListAsync<string>("map"));
        Assert.Throws<ArgumentException>(() => shelf.ReadListAsync<string>("lsit"));
        Assert.Throws<ArgumentException>(() => shelf.ReadListAsync<int>("list"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_list_that_is_replaced_between_pages_fails_the_read(bool erases)
    {
        await using DiaryApp app = await Shelf<string>.StartAsync();
        EntityRef shelf = app.Entities.Get("shelf", "a");
        await using IAsyncEnumerator<string> items = await ReadFirstPageAsync(shelf);

        await shelf.AskAsync(new Empty(erases));
        await shelf.AskAsync(new Fill<string>("new", Times: 5));

        await Assert.ThrowsAsync<InvalidOperationException>(async () => await items.MoveNextAsync());
    }

    [Fact]
    public async Task Read_filters_are_asked_for_every_page()
    {
        var filter = new Switch();
        await using DiaryApp app = await Shelf<string>.StartAsync(add: services => services.AddSingleton<IEntityReadFilter>(filter));
        EntityRef shelf = app.Entities.Get("shelf", "a");
        await using IAsyncEnumerator<string> items = await ReadFirstPageAsync(shelf);

        filter.Allows = false;

        await Assert.ThrowsAsync<RefusedException>(async () => await items.MoveNextAsync());
        await Assert.ThrowsAsync<RefusedException>(async () => await shelf.ReadMapAsync<string>("map").FirstAsync());
    }

    /// <summary>Two such items fill a page.</summary>
    private static async Task<IAsyncEnumerator<string>> ReadFirstPageAsync(EntityRef shelf)
    {
        await shelf.AskAsync(new Fill<string>(new string('a', 140_000), Times: 2));
        await shelf.AskAsync(new Fill<string>("last", Times: 1));
        IAsyncEnumerator<string> items = shelf.ReadListAsync<string>("list").GetAsyncEnumerator();
        Assert.True(await items.MoveNextAsync());
        Assert.True(await items.MoveNextAsync());
        return items;
    }

    private sealed class Switch : IEntityReadFilter
    {
        public bool Allows { get; set; } = true;

        public ValueTask<bool> AllowsAsync(EntityRead read, CancellationToken cancellation) => ValueTask.FromResult(Allows);
    }
}
