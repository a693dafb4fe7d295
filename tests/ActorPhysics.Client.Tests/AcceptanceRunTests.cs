using ActorPhysics.Client.Recovery;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Tests;

/// <summary>Node 2 leads, and node 1 is chosen. Both differ in entry 3, and the acceptance becomes entry 9.</summary>
public sealed class AcceptanceRunTests
{
    private static readonly LogIndex Entry = new(3);

    [Fact]
    public async Task The_chosen_replica_may_learn_of_the_acceptance_after_its_leader()
    {
        NodeId chosen = await RunAsync(
            [Report(1, differsAt: 3), Report(1, differsAt: 3), Report(1, differsAt: 0, acceptedAt: 9)],
            [Report(2, differsAt: 3), Report(2, differsAt: 3, acceptedAt: 9), Report(2, differsAt: 0, acceptedAt: 9)]);

        Assert.Equal(new NodeId(1), chosen);
    }

    [Fact]
    public async Task A_difference_after_the_acceptance_is_reported()
    {
        RequestRefusedException refusal = await Assert.ThrowsAsync<RequestRefusedException>(() => RunAsync(
            [Report(1, differsAt: 3), Report(1, differsAt: 10, acceptedAt: 9)],
            [Report(2, differsAt: 3), Report(2, differsAt: 3, acceptedAt: 9)]));

        Assert.Contains("other results in entry 10", refusal.Message, StringComparison.Ordinal);
    }

    /// <param name="reports">For each node, its answer in each round.</param>
    private static Task<NodeId> RunAsync(params QuarantineReport[][] reports)
    {
        Queue<QuarantineReport>[] rounds = Array.ConvertAll(reports, each => new Queue<QuarantineReport>(each));
        var survey = new ReplicaSurvey(Answer, Entry, [new NodeId(1), new NodeId(2)]);
        return new AcceptanceRun(survey, new GroupId(1), Entry, force: false, TimeProvider.System).RunAsync(TimeSpan.FromHours(1), CancellationToken.None);

        Task<ReadOnlyMemory<byte>> Answer(NodeId node, byte[] order, TimeSpan timeout, CancellationToken cancellation)
        {
            Queue<QuarantineReport> left = rounds[node.Value - 1];
            return Task.FromResult<ReadOnlyMemory<byte>>((QuarantineOrder.Decode(order)!.Step == QuarantineStep.Inspect ? left.Dequeue() : left.Peek()).Encode());
        }
    }

    private static QuarantineReport Report(ulong replica, ulong differsAt, ulong acceptedAt = 0) => new(
        new ReplicaId(replica),
        replica == 2 ? new LeaderEpoch(2) : LeaderEpoch.None,
        [(new ReplicaId(1), new NodeId(1)), (new ReplicaId(2), new NodeId(2))],
        Applied: new LogIndex(differsAt == 0 ? acceptedAt : differsAt),
        LogEnd: new LogIndex(Math.Max(8, acceptedAt)),
        HaltedOrdinal: null,
        NeverApplied: false,
        Proposal: LogIndex.Zero,
        HoldsProposal: false,
        Quarantined: [])
    {
        DiffersAt = new LogIndex(differsAt),
        Accepted = acceptedAt == 0 ? default : (new LogIndex(acceptedAt), new ReplicaId(1)),
    };
}
