using System.Net;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Transport;

[CollectionDefinition(nameof(BlockedPoolTlsTests), DisableParallelization = true)]
[Collection(nameof(BlockedPoolTlsTests))]
public sealed class BlockedPoolTlsTests
{
    [Fact]
    public async Task Nodes_look_up_a_name_shake_hands_and_exchange_hellos_without_the_thread_pool()
    {
        using var certificates = new CertificateMaker();
        using TestNode first = await TestNode.StartAsync(1, credentials: new TlsCredentials(certificates.IssueNode(1), new RecordingLogger()));
        using TestNode second = await TestNode.StartAsync(2, credentials: new TlsCredentials(certificates.IssueNode(2), new RecordingLogger()));
        await second.AddPeerAsync(first);

        await BlockedPool.RunAsync(() =>
        {
            _ = first.AddPeerAsync(second.Id, new DnsEndPoint("localhost", second.Address.Port));
            Assert.True(SpinWait.SpinUntil(() => first.Logger.Count("Connected with node") > 0, Eventually.Patience / 2));
        });
    }
}
