using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Tests.Monitors;

public sealed class AnswerMonitorTests
{
    private static readonly GroupConfiguration Shard = Calm.Group.Configuration();

    [Fact]
    public void A_retry_that_follows_its_session_to_a_new_shard_is_not_judged_by_that_shards_log() =>
        Assert.Empty(SymptomsOfAnswerPlacedIn(new GroupId(Shard.Group.Value + 1)));

    [Fact]
    public void A_write_of_the_shard_itself_must_lie_within_a_proven_frontier() => Assert.Equal([Symptom.UnprovenCommit], SymptomsOfAnswerPlacedIn(Shard.Group));

    /// <summary>The shard has committed 2 entries, and answers that the command took effect at entry 40 of <paramref name="group"/>.</summary>
    private static Symptom[] SymptomsOfAnswerPlacedIn(GroupId group)
    {
        var observatory = new Observatory(new EventQueue(), Shard);
        var write = new OperationRecord(1, client: 0, process: 0, new DrawnOperation("put", [], IsQuery: false), ConsistencyLevel.StrongWrite, invoked: default)
        {
            Place = new CommandPlace(new Coordinate(group, Shard.Epoch, new LeaderEpoch(1), new LogIndex(40)), EntryOrdinal.First),
            Frontier = new Coordinate(Shard.Group, Shard.Epoch, new LeaderEpoch(1), new LogIndex(2)),
        };

        new AnswerMonitor(observatory).Answered(write, proof: default);
        return [.. observatory.Evidence.Select(evidence => evidence.Symptom)];
    }
}
