using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Tests.Trips;
using static ActorPhysics.Testing.Workshop;

namespace ActorPhysics.Simulation.Tests.Costs;

/// <summary>Holds each row of docs/performance/costs.md. A failure shows the row as it is now.</summary>
public sealed class FeatureCostTests
{
    private const int Runs = 5;

    private static readonly Dictionary<string, Func<Bench, int, Cost>> Features = new()
    {
        ["A change, state of N KB"] = (bench, n) => bench.Ask(bench.NewTool(n), new Use(), uses: 1),
        ["A change with a key, state of N KB"] = (bench, n) => bench.Ask(bench.NewTool(n), new Use(), 1, key: "key"),
        ["A handler that reads, state of N KB"] = (bench, n) => bench.Ask(bench.NewTool(n), new Look(), uses: 0),
        ["`GetAsync`, state of N KB"] = (bench, n) => bench.Get(n),
        ["A transaction over 2 N entities"] = (bench, n) => bench.Transact(2 * n),
        ["A call that sends N messages"] = (bench, n) => bench.Tell(n),
        ["A call that asks N entities"] = (bench, n) => bench.Ask(bench.NewTool(), new Question(bench.Others(n)), n),
        ["A call that sets N timers"] = (bench, n) => bench.Ask(bench.NewTool(), new SetTimers(n), uses: n),
        ["A call that makes N outside calls"] = (bench, n) => bench.Ask(bench.NewTool(), new CallOut(n), uses: n),
        ["A process of 3 N calls"] = (bench, n) => bench.Run(new MakeCalls(3 * n), 3 * n, isAwaited: false),
        ["The same with `WaitForEndAsync`"] = (bench, n) => bench.Run(new MakeCalls(3 * n), 3 * n, isAwaited: true),
        ["A process with 10 N children"] = (bench, n) => bench.Run(new RunChildren(10 * n), 10 * n, isAwaited: false),
        ["The same with `each`"] = (bench, n) => bench.Run(new RunChildren(10 * n, TakesEach: true), 10 * n, false),
        ["A job for 10 N entities"] = (bench, n) => bench.RunJob(10 * n),
        ["A page of 10 N from an index"] = (bench, n) => bench.ReadPage(10 * n),
        ["A sum of 10 N"] = (bench, n) => bench.Sum(10 * n),
        ["A call that records N events"] = (bench, n) => bench.Record(n),
        ["N changes under a watch"] = (bench, n) => bench.Watch(n),
        ["A call that adds N items to a list"] = (bench, n) => bench.Append(n),
        ["`CreateAllAsync` of 10 N"] = (bench, n) => bench.Create(bench.NewName(), 10 * n),
        ["An erasure, with N events"] = (bench, n) => bench.Erase(n),
    };

    public static TheoryData<string> Names => [.. Features.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_feature_costs_what_the_manual_says(string feature) => TripWorld.Play(
        Register,
        world =>
        {
            var bench = new Bench(world);
            string counts = Measure(n: 1).Beside(Measure(n: 10));

            string? row = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "costs.md"))
                .LastOrDefault(line => line.StartsWith($"| {feature} |", StringComparison.Ordinal));
            Assert.True(row?.EndsWith($" | {counts} |", StringComparison.Ordinal), $"Now: | {feature} | {counts} |");

            Cost Measure(int n) => Cost.LeastOf([.. Enumerable.Range(0, Runs).Select(run =>
            {
                bench.RunNumber = run;
                return Features[feature](bench, n);
            })]);
        },
        new EffectDeliverers().AddService<Use, int>(Provider, (_, _, _) => Task.FromResult(1)),
        WithRareHeartbeats);

    private static SpacePlan WithRareHeartbeats(SpacePlan plan) => plan with
    {
        World = plan.World with
        {
            Options = new LineOptions
            {
                HeartbeatInterval = TimeSpan.FromSeconds(3),
                LeaseDuration = TimeSpan.FromSeconds(6),
                ElectionTimeoutMinimum = TimeSpan.FromSeconds(8),
                ElectionTimeoutMaximum = TimeSpan.FromSeconds(12),
            },
        },
    };

    /// <summary>Each method measures one use of a feature, and then checks that it has done its work.</summary>
    private sealed class Bench(TripWorld world)
    {
        private int _names;

        private EntityStates<ToolState> Tools => world.Client.States<ToolState>();

        private EntityStates<PartState> Parts => world.Client.States<PartState>();

        public int RunNumber { get; set; }

        public string NewName() => $"n{++_names}";

        public EntityRef NewTool(int kilobytes = 0, int shard = 1)
        {
            EntityRef tool = world.Client.Get<Tool>(world.NewId(Tool.Name, shard));
            world.Count(() => tool.AskAsync(new Engrave(1 + (1000 * kilobytes))));
            return tool;
        }

        public string[] Others(int count) => [.. Enumerable.Range(0, count).Select(_ => NewTool(shard: 2).Id)];

        public Cost Ask(EntityRef tool, object request, int uses, string? key = null)
        {
            Cost cost = CostOf(() => tool.AskAsync(request, key));
            Assert.Equal(uses, UsesOf(tool.Id));
            return cost;
        }

        public Cost Get(int kilobytes)
        {
            string id = NewTool(kilobytes).Id;
            return CostOf(async () => Assert.NotNull(await Tools.GetAsync(id)));
        }

        public Cost Transact(int count)
        {
            string[] ids = [.. Enumerable.Range(0, count).Select(place => NewTool(shard: 1 + (place % 2)).Id)];
            Cost cost = CostOf(() => world.Client.TransactAsync(
                transaction => Task.WhenAll(ids.Select(id => transaction.Get<Tool>(id).AskAsync(new Use())))));
            Assert.Equal(count, ids.Sum(UsesOf));
            return cost;
        }

        public Cost Tell(int count)
        {
            string[] others = Others(count);
            Cost cost = Ask(NewTool(), new Tell(others), uses: 0);
            Assert.Equal(count, others.Sum(UsesOf));
            return cost;
        }

        public Cost Run(object start, int answers, bool isAwaited)
        {
            string id = world.NewId(Build.Name, shard: 1);
            EntityStates<BuildState> builds = world.Client.States<BuildState>();
            Cost cost = CostOf(async () =>
            {
                await world.Client.Get<Build>(id).AskAsync(start);
                await (isAwaited ? builds.WaitForEndAsync(id) : Task.CompletedTask);
            });
            Assert.Equal(answers, world.Await(() => builds.GetAsync(id))!.Answers);
            return cost;
        }

        public Cost Create(string batch, int count)
        {
            PartState[] parts =
                [.. Enumerable.Range(0, count).Select(n => new PartState { Batch = batch, Number = n })];
            Cost cost = CostOf(() => Parts.CreateAllAsync(parts, part => $"{batch}-{part.Number}"));
            Assert.Equal(count, world.Await(() => PartsOf(batch).CountAsync()));
            return cost;
        }

        public Cost RunJob(int count)
        {
            string batch = NewBatch(count);
            var start = new StartJob<Inspect>(new Inspect(batch));
            Cost cost = CostOf(() => world.Client.Get<Recall>(batch).AskAsync(start));
            Assert.Equal(count, world.Await(() => PartsOf(batch).SumAsync(part => part.Inspections)));
            return cost;
        }

        public Cost ReadPage(int count)
        {
            EntityQuery<PartState> parts = PartsOf(NewBatch(3 * count));
            return CostOf(async () => Assert.Equal(count, (await parts.ReadAsync(limit: count)).Items.Count));
        }

        public Cost Sum(int count)
        {
            EntityQuery<PartState> parts = PartsOf(NewBatch(count));
            return CostOf(async () => Assert.Equal(count, await parts.SumAsync(_ => 1)));
        }

        public Cost Record(int count)
        {
            EntityRef tool = NewTool();
            Cost cost = Ask(tool, new Note(count), uses: 0);
            EntityEvents<Noted> events = world.Client.Events<Noted>(Tool.Name);
            Assert.Equal(count, world.Await(() => events.HistoryAsync(tool.Id).CountAsync().AsTask()));
            return cost;
        }

        public Cost Watch(int count)
        {
            EntityRef tool = NewTool();
            Task<ToolState> seen = world.Begin(() => Tools.WaitUntilAsync(tool.Id, state => state.Uses == count));
            return CostOf(async () =>
            {
                for (int i = 0; i < count; i++)
                {
                    await tool.AskAsync(new Use());
                }

                await seen;
            });
        }

        public Cost Append(int count)
        {
            EntityRef tool = NewTool();
            Cost cost = Ask(tool, new Append(count), uses: 0);
            Assert.Equal(count, world.Await(() => tool.ReadListAsync<int>("log").CountAsync().AsTask()));
            return cost;
        }

        public Cost Erase(int events)
        {
            EntityRef tool = NewTool();
            world.Count(() => tool.AskAsync(new Note(events)));
            Cost cost = CostOf(() => tool.AskAsync(new Forget()));
            Assert.Null(world.Await(() => Tools.GetAsync(tool.Id)));
            return cost;
        }

        private Cost CostOf(Func<Task> call) => Cost.Of(world, pauses: RunNumber, call);

        private string NewBatch(int count)
        {
            string batch = NewName();
            Create(batch, count);
            return batch;
        }

        private EntityQuery<PartState> PartsOf(string batch) => Parts.Where(part => part.Batch == batch);

        private int UsesOf(string id) => world.Await(() => Tools.GetAsync(id))!.Uses;
    }
}
