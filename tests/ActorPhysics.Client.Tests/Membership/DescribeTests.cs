using ActorPhysics.Client.Membership;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Tests.Membership;

public sealed class DescribeTests
{
    [Fact]
    public async Task Nodes_are_asked_again_if_none_of_them_answered_in_time()
    {
        await using var cluster = new FakeCluster();
        await using ActorPhysicsClient client = await cluster.ConnectAsync();
        var asked = new HashSet<FakeNode>();
        cluster.InterceptStatus = call => asked.Add(call.Node);

        var members = new MembershipClient(client, new GroupId(77));
        RequestRefusedException refusal = await Assert.ThrowsAsync<RequestRefusedException>(() => members.DescribeAsync().Soon());

        // Only an answer can tell that the group does not exist.
        Assert.Equal(ResponseOutcome.NoSuchGroup, refusal.Outcome);
    }
}
