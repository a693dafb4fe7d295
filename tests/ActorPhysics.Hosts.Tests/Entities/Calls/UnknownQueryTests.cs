using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class UnknownQueryTests
{
    [Fact]
    public async Task The_refusal_of_a_query_from_a_later_release_is_recognized()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1)
        {
            Machines = (_, machines) => machines.AddEntity<DeletedSenderTests.Jar>("jar"),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();

        // The field 2047, which is empty.
        byte[] query = [0xFA, 0x7F, 0];
        RequestRefusedException refusal = await Assert.ThrowsAnyAsync<RequestRefusedException>(
            () => cluster.EntitiesOf(1).Caller.ScanAsync(query, ReadLevel.Strong, CommandLine.Patience, CancellationToken.None));

        Assert.Equal((ResponseOutcome.Refused, true), (refusal.Outcome, UnknownQueries.Explain(refusal)));
    }
}
