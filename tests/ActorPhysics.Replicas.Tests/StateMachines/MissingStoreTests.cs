using ActorPhysics.Nodes.Replicas.Stores;

namespace ActorPhysics.Replicas.Tests.StateMachines;

public sealed class MissingStoreTests
{
    [Fact]
    public void A_program_without_the_package_is_told_its_name() =>
        Assert.Contains("does not reference the package ActorPhysics.RocksDb", NodeStore.Obstacle, StringComparison.Ordinal);
}
