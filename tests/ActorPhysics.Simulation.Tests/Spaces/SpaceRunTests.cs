using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Spaces;

/// <summary>
/// Sharded spaces under faults: what is broken on purpose is found by the mutants that are hunted with <c>swarm: spaces</c>; here it is shown that the
/// shipped code is clean and that the runs contain what they claim to.
/// </summary>
public sealed class SpaceRunTests
{
    [Fact]
    [Trait("Seed", "5.1")]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Shards_that_are_split_merged_and_moved_under_faults_keep_every_key_and_every_command()
    {
        SortedDictionary<string, int> happened = RunClean(Plans(isControlled: false).Take(24));

        foreach (ShardWish wish in Enum.GetValues<ShardWish>())
        {
            Assert.True(happened.GetValueOrDefault(wish.ToString()) > 0, $"no {wish} came to its end in any of the runs");
        }

        Assert.True(happened["Redirection"] > 0, "no client was ever sent to another group");
        Assert.True(happened["SharedSession"] > 0, "no client ever went on in a session that its key brought along");
    }

    [Fact]
    [Trait("Seed", "5.1")]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void The_shipped_config_group_brings_everything_that_it_decided_to_its_end_whatever_fails()
    {
        SortedDictionary<string, int> happened = RunClean(Plans(isControlled: true).Take(60));

        string[] kinds = ["Split", "Merge", "ReplaceReplica", "AddReplica", "TransferLeader", "GroupForgotten", "SpaceDeleted", "NodeAbsent", "Drain", "Redirection", "SharedSession"];
        foreach (string kind in kinds)
        {
            Assert.True(happened.GetValueOrDefault(kind) > 0, $"no {kind} happened in any of the runs");
        }
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void Transfers_that_share_keys_keep_their_bounds()
    {
        SortedDictionary<string, int> happened = RunClean(
            Plans(isControlled: true).Where(plan => plan is { Transactions: { SharesKeys: true, Clients: >= 5 }, World.EffectsPercent: 0 }).Take(4));

        Assert.True(happened["KeyShared"] > 0);
        Assert.True(happened["AddNearBound"] > 0);
    }

    [Fact]
    [Trait("Seed", "5.5")]
    [Trait("Pitfall", "49")]
    [Trait("Pitfall", "50")]
    [Trait("Pitfall", "51")]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void Transactions_whose_clients_die_end_alike_in_all_parts_while_keys_change_their_groups()
    {
        SortedDictionary<string, int> happened = RunClean(Plans(isControlled: true).Where(plan => plan.Transactions is not null).Take(25)
            .Select(plan => plan with { Transactions = plan.Transactions! with { SharesKeys = false } }));

        string[] kinds =
        [
            "TransactionOverGroups", "ClientDied", "PreparedOutlivedClient", "TombstoneLeft", "VotedNo", "Wound", "TriedAgain", "KeyWaitedFor", "ReadWaited", "PrepareMetHandoff",
            "OutcomeAskedLater", "SnapshotRead", "MomentRefused",
        ];
        foreach (string kind in kinds)
        {
            Assert.True(happened.GetValueOrDefault(kind) > 0, $"no {kind} happened in any of the runs");
        }
    }

    [Theory]
    [Trait("Design", "12")]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void The_same_seed_is_the_same_run(bool isControlled, bool hasTransactions)
    {
        SpacePlan plan = Plans(isControlled).Where(plan => plan.Transactions is not null == hasTransactions).Skip(3).First();
        SpaceResult one = SpaceRun.Execute(plan);
        using var story = new StringWriter();
        SpaceResult other = SpaceRun.Execute(SpaceSwarm.Draw(plan.World.Seed), story);

        Assert.Equal(one.Outcome.TraceHash, other.Outcome.TraceHash);
        Assert.Equal(one.Outcome.Counts.Events, other.Outcome.Counts.Events);
        Assert.NotEmpty(story.ToString());
    }

    [Fact]
    [Trait("Seed", "4.4")]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void Streams_with_competing_writers_lose_nothing_while_shards_change()
    {
        SortedDictionary<string, int> happened = RunClean(Enumerable.Range(1, 12).Select(seed => SpaceSwarm.DrawStreams((ulong)seed, entities: 4)));

        string[] kinds = ["Split", "Merge", "Partition", "Crash", "Append", "FencedAppend", "UncertainAppend", "Cliff"];
        Assert.All(kinds, kind => Assert.True(happened.GetValueOrDefault(kind) > 0, $"no {kind} happened in any of the runs"));
    }

    [Fact]
    [Trait("Seed", "4.4")]
    public void Entities_that_are_taken_over_in_a_partition_have_no_interleaved_writers()
    {
        SortedDictionary<string, int> happened = RunClean(Enumerable.Range(1, 8).Select(seed => SpaceSwarm.DrawTakeover((ulong)seed, entities: 120)));

        Assert.All(["Partition", "Append", "FencedAppend"], kind => Assert.True(happened.GetValueOrDefault(kind) > 0, $"no {kind} happened in any of the runs"));
    }

    private static IEnumerable<SpacePlan> Plans(bool isControlled)
    {
        for (ulong seed = 1; ; seed++)
        {
            SpacePlan plan = SpaceSwarm.Draw(seed);
            if (plan.Control is not null == isControlled)
            {
                yield return plan;
            }
        }
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void Primary_backup_spaces_lose_nothing_and_grow_their_in_sync_sets_back()
    {
        SortedDictionary<string, int> happened = RunClean(Enumerable.Range(1, 30).Select(seed => SpaceSwarm.DrawAssigned((ulong)seed)));

        Assert.True(happened["PrimaryAssigned"] > 40 && happened["InSyncChanged"] > 40 && happened["LostDisk"] > 0, string.Join(", ", happened));
    }

    /// <returns>How often each kind of thing happened.</returns>
    private static SortedDictionary<string, int> RunClean(IEnumerable<SpacePlan> plans)
    {
        var happened = new SortedDictionary<string, int>(StringComparer.Ordinal);
        foreach (SpacePlan plan in plans)
        {
            SimulationResult outcome = SpaceRun.Execute(plan).Outcome;
            Assert.True(outcome.IsClean, $"seed {plan.World.Seed}: {outcome.Diagnosis}");
            foreach ((string kind, int count) in outcome.Counts.FaultKinds)
            {
                happened[kind] = happened.GetValueOrDefault(kind) + count;
            }
        }

        return happened;
    }
}
