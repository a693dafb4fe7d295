using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Nodes.Verification;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Hosting.Tests.Diagnostics;

public sealed class StoredDigestTests
{
    private static readonly GroupId Group = new(1);

    [Theory]
    [InlineData("register", true)]
    [InlineData("orders", false)]
    public void Only_snapshots_of_a_built_in_machine_must_have_equal_digests(string machine, bool isContradiction)
    {
        using var bytes = new MemoryStream();
        using ReplicatedStateCapture capture = new ReplicatedState(new StateMachineDefinition(machine, 1, RegisterMachine.Definition.Create), Group, SessionLimits.Default).Capture(default);
        capture.WriteTo(bytes);
        var name = new SnapshotName(Group, new ReplicaId(1), new LogPosition(new LeaderEpoch(1), new LogIndex(5)));
        VerifiedState one = VerifiedState.OfSnapshot(
            "n1", name, default, bytes.ToArray().Take(ReplicatedStateFormat.PeekBytes).ToArray(), damage: null);

        GroupVerdict verdict = new GroupCheck(Group, [], [one, one with { Source = "n2", Digest = new StateDigest(7) }]).Run();

        Assert.Equal(isContradiction, verdict.First is not null);
    }
}
