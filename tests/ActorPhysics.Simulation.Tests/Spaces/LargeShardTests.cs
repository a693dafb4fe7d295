using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Space;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Entities;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Spaces;

/// <summary>The shards of ordinary seeds are too small to exceed the <see cref="StepBudget"/>. Here a walk through any one table would.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class LargeShardTests
{
    [Fact]
    public void No_step_exceeds_its_budget_in_a_shard_with_more_entities_than_that()
    {
        // With this seed a copy takes steps of the shipped size.
        SpacePlan plan = EntitySwarm.Draw(seed: 3, (run, random) => new Crowd(run, random));
        plan = plan with
        {
            World = plan.World with
            {
                Faults = [],
                LivenessLimit = TimeSpan.FromMinutes(10),
                Options = plan.World.Options with { SnapshotEveryBytes = 100_000_000, MaximumApplyEntries = 128 },
            },
            Shards = 1,
            Replicas = 1,
            PieceBytes = 256 * 1024,
            Storage = StateStorage.Disk,
            HasReliableClients = true,
            Control = plan.Control! with { Changes = [] },
        };

        SimulationResult result = SpaceRun.Execute(plan).Outcome;

        Assert.True(result.IsClean, $"{result.Diagnosis} {result.Undecided}");
        Assert.Equal(1, result.Counts.FaultKinds["CrowdChecked"]);
    }

    private sealed class Crowd(SpaceRun run, SeededRandom random) : EntityWorkload(run, random)
    {
        private const int Members = StepBudget.MaxOperations + 500;

        public override StateMachineRegistry Machines { get; } = StateMachineRegistry.WithBuiltIns().AddEntity<MemberEntity>(MemberEntity.Name);

        public override IServiceProvider? Services => null;

        public override EffectDeliverers Effects { get; } = new();

        public override Judgement Judge() => new([]);

        protected override Task RoundAsync(EntityClient client) => EnrolAsync(client, "watched", number: 0);

        protected override async Task CheckAsync(EntityClient client)
        {
            EntityStates<MemberState> states = client.States<MemberState>();
            await EnrolAsync(client, "watched", number: 0).ConfigureAwait(false);
            EntityChange<MemberState> first = await states.WatchAsync("watched").FirstAsync().ConfigureAwait(false);
            foreach (int[] numbers in Enumerable.Range(0, Members).Chunk(250))
            {
                await Task.WhenAll(numbers.Select(number => EnrolAsync(client, $"m{number}", number))).ConfigureAwait(false);
            }

            await client.Get<MemberEntity>("watched").AskAsync(new Enrol(2, "unique")).ConfigureAwait(false);
            Assert.Equal("unique", (await states.WatchAsync("watched", first.Token).FirstAsync().ConfigureAwait(false)).State!.Email);
            Assert.Equal(100, (await states.ListAsync().ConfigureAwait(false)).Items.Count);
            await client.Get<MemberEntity>("m1").AskAsync(new Forget()).ConfigureAwait(false);

            var control = new ControlClient(TestAccess.ConnectionOf(client));
            Assert.True((await control.SplitIntoAsync("entities", 2).ConfigureAwait(false)).IsSo);
            Assert.Equal((Members / 2) - 1, await states.Where(member => member.Team == 1).CountAsync().ConfigureAwait(false));
            Assert.True((await control.MergeIntoAsync("entities", 1).ConfigureAwait(false)).IsSo);
            Assert.Equal((Members / 2) + 1, await states.Where(member => member.Team == 0).CountAsync().ConfigureAwait(false));
            Tally.Add("CrowdChecked");
        }

        private static Task<string> EnrolAsync(EntityClient client, string id, int number) =>
            client.Get<MemberEntity>(id).AskAsync(new Enrol(number, null));
    }
}
