using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Compatibility.Tests;

public sealed class UpgradePolicyTests
{
    [Fact]
    public void A_rolling_upgrade_starts_from_the_latest_release() =>
        Assert.Equal(Release.Latest, UpgradePolicy.PreviousRelease.ToString());
}
