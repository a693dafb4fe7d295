using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Akka.Cluster;
using Akka.Remote;
using static ActorPhysics.Hosts.Tests.HostCluster;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class LateDisassociationTests
{
    /// <summary>Akka's events name only an address, so those about a former system can follow those about its successor.</summary>
    [Theory]
    [InlineData(Host.Akka)]
    [InlineData(Host.AkkaSql)]
    public async Task A_wiped_node_is_replaced_although_the_end_of_its_former_system_is_reported_late(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: "spaces = [ { name = orders, shards = 3 } ]").StartAsync();
        await UntilAsync(async () => (await cluster.RunAsync("health", "--strict")).ExitCode == 0);
        await cluster.WipeAsync(1);
        await cluster.StartAsync(1);
        Address wiped = Cluster.Get(cluster.SystemOf(1)).SelfAddress;
        await UntilAsync(async () => (await cluster.StatusAsync(1)).Groups.Any(group => group.Replicas.Any(own => own.Role == ReplicaRole.Retired)));

        foreach (int node in (int[])[2, 3])
        {
            var akka = Cluster.Get(cluster.SystemOf(node));
            UniqueAddress successor = Cluster.Get(cluster.SystemOf(1)).SelfUniqueAddress;
            await UntilAsync(() =>
                Task.FromResult(akka.State.Members.Any(each => each.UniqueAddress == successor && each.Status == MemberStatus.Up)));
            cluster.SystemOf(node).EventStream.Publish(new DisassociatedEvent(akka.SelfAddress, wiped, inbound: false));
        }

        await UntilAsync(async () => (await cluster.RunAsync("health", "--strict")).ExitCode == 0);
    }
}
