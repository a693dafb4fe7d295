using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Hosting.Tests.Configuration;

public sealed class SplitSettingsTests
{
    [Theory]
    [InlineData("", 32, 1024)]
    [InlineData("split-above-bytes = 1 GiB", 1024, 1024)]
    [InlineData("split-above-bytes = 8 MiB", 8, 8)]
    public void A_limit_that_is_set_holds_for_every_shard(string setting, long inMemoryMiB, long onDiskMiB)
    {
        ConfigSettings settings = NodeOptions.FromText($"actorphysics.config {{ {setting} }}").Config;

        SplitPolicy policy = (settings with { AutoGrow = false }).ToPolicy([]).Splits;

        Assert.Equal(inMemoryMiB << 20, policy.SplitAbove.Bytes);
        Assert.Equal(onDiskMiB << 20, policy.SplitCopyingAbove?.Bytes);
        Assert.Equal(onDiskMiB << 20, settings.SplitAboveBytes);
    }
}
