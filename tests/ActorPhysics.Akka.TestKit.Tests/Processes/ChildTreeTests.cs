using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests.Processes;

/// <summary>The ids and the erasure of a process's children, and of theirs.</summary>
public sealed class ChildTreeTests
{
    [Theory]
    [InlineData("acme:root", 40)]
    [InlineData(null, 2)]
    public async Task Generated_ids_stay_within_the_limit_and_keep_the_first_part_of_their_parent(string? root, int depth)
    {
        await using DiaryApp app = await StartAsync();

        await GrowAsync(app, root ?? new string('x', 510), new Grow(depth, Width: 1));

        string[] ids = [.. (await app.Entities.States<BranchState>().ListAsync()).Items.Keys];
        Assert.Equal(depth + 1, ids.Length);
        Assert.All(root is null ? [] : ids, id => Assert.StartsWith("acme:", id, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(2, 3, false)]
    [InlineData(2, 3, true)]
    [InlineData(1, 130, false)]
    public async Task An_erasure_reaches_all_descendants_also_through_deleted_ones(int depth, int width, bool deletes)
    {
        await using DiaryApp app = await StartAsync();
        await GrowAsync(app, "other", new Grow(1, Width: 1));
        await GrowAsync(app, "root", new Grow(depth, width));
        string[] ids = [.. (await app.Entities.States<BranchState>().ListAsync(limit: 1000)).Items.Keys];
        foreach (string id in ids.Where(id => deletes && id.StartsWith('r') && id.Count(letter => letter == ':') < depth))
        {
            await app.Entities.Get<Branch>(id).AskAsync(new Cut(Erases: false));
        }

        await app.Entities.Get<Branch>("root").AskAsync(new Cut(Erases: true));
        await app.WaitAsync();

        Assert.Equal(2, (await app.Entities.States<BranchState>().ListAsync()).Items.Count);
        await Assert.AllAsync(ids.Where(id => id.StartsWith('r')), async id =>
            Assert.True(Assert.Single(await app.Entities.Events<StepEntered>("branch").HistoryAsync(id).ToListAsync()).IsErasure));
    }

    [Fact]
    public async Task An_erasure_spares_the_process_that_has_taken_the_id_of_a_deleted_child()
    {
        await using DiaryApp app = await StartAsync();
        await GrowAsync(app, "first", new Grow(1, Width: 1, ChildId: "shared"));
        await app.Entities.Get<Branch>("shared").AskAsync(new Cut(Erases: false));
        await GrowAsync(app, "second", new Grow(1, Width: 1, ChildId: "shared"));

        await app.Entities.Get<Branch>("first").AskAsync(new Cut(Erases: true));
        await app.WaitAsync();
        Assert.NotNull(await app.Entities.States<BranchState>().GetAsync("shared"));

        await app.Entities.Get<Branch>("second").AskAsync(new Cut(Erases: true));
        await app.WaitAsync();
        Assert.Empty((await app.Entities.States<BranchState>().ListAsync()).Items);
    }

    private static Task<DiaryApp> StartAsync() => DiaryApp.StartWithAsync(
        services => services.UseActorPhysicsInMemory(new FakeTimeProvider()), more: physics => physics.AddEntity<Branch>("branch"));

    private static async Task GrowAsync(DiaryApp app, string id, Grow grow)
    {
        await app.Entities.Get<Branch>(id).AskAsync(new Plant(grow));
        await app.WaitAsync();
        Assert.True((await app.Entities.States<BranchState>().GetAsync(id))!.HasEnded);
    }

    public sealed record Plant(Grow Grow);

    public sealed record Grow(int Depth, int Width, string? ChildId = null) : IRequest<int>;

    public sealed record Cut(bool Erases);

    public sealed class BranchState : ProcessState
    {
        public Grow? Plan { get; set; }
    }

    public sealed class Branch : Process<BranchState>
    {
        public void Handle(Plant plant)
        {
            State.Plan = plant.Grow;
            MoveTo(Planted);
        }

        public void Handle(Cut cut)
        {
            if (cut.Erases)
            {
                this.Erase();
            }
            else
            {
                Delete();
            }
        }

        private Step Planted() => Start(State.Plan!);

        private Step Start(Grow grow) => grow switch
        {
            { Depth: 0 } => EndWith(0),
            { ChildId: { } id } => Run<Branch>(id, new Grow(grow.Depth - 1, grow.Width), then: GrownOne),
            _ => RunAll<Branch>(Enumerable.Repeat(grow with { Depth = grow.Depth - 1 }, grow.Width), atOnce: 256, then: Grown),
        };

        private Step GrownOne(Answer<Grow, int> _) => EndWith(0);

        private Step Grown(Answers<Grow, int> _) => EndWith(0);
    }
}
