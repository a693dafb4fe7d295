using ActorPhysics.Core.Bft;

namespace ActorPhysics.Replicas.Tests.Bft;

public sealed class ForgottenComplaintTests
{
    [Theory]
    [InlineData(1, 2, 4)]
    [InlineData(1, 2, 3, 4)]
    public void A_member_that_left_its_view_alone_is_joined_by_peers_that_have_restarted(params int[] restarted)
    {
        var group = new SteppedGroup();
        group.Tick(3);
        group.Link = static (from, to, message) => from != 1 && to == 3 ? message : null;
        group.Tick(3 * new BftOptions().TimeoutTicks);
        Assert.Equal([1UL, 1UL, 2UL, 1UL], group.Present.Select(node => group[node].State.View));

        Array.ForEach(restarted, group.Restart);
        group.Link = static (_, _, message) => message;
        group.Tick(new BftOptions().TimeoutTicks);

        Assert.All(group.Present, node => Assert.Equal(2UL, group[node].State.StartedView));
    }
}
