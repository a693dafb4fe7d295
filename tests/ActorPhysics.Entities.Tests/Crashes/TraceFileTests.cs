using ActorPhysics.Nodes.Replicas.Stores;

namespace ActorPhysics.Entities.Tests.Crashes;

public sealed class TraceFileTests
{
    /// <summary>A store into a shared block of a full volume would end the process.</summary>
    [Theory]
    [InlineData("ext4", true)]
    [InlineData("xfs", false)]
    [InlineData("btrfs", false)]
    [InlineData("overlay", false)]
    [InlineData("nfs4", false)]
    public void The_file_is_mapped_only_where_no_copy_can_share_its_blocks(string fileSystem, bool isMapped) =>
        Assert.Equal(isMapped, TraceFile.OverwritesInPlace(fileSystem));
}
