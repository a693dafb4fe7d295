using ActorPhysics.Nodes.Backup.Stores;

namespace ActorPhysics.Simulation.Tests;

/// <summary>This project references neither package.</summary>
public sealed class MissingArchivePackageTests
{
    [Theory]
    [InlineData("s3://backups/shop", "ActorPhysics.S3")]
    [InlineData("azure://backups/shop", "ActorPhysics.AzureBlobs")]
    public void A_program_without_the_package_is_told_its_name(string address, string package) =>
        Assert.Contains(package, Assert.Throws<ArgumentException>(() => ArchiveStores.Open(address)).Message, StringComparison.Ordinal);
}
