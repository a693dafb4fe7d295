using System.Net;
using System.Net.Sockets;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Hosting.Tests.Transport;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Testing;
using Akka.Actor;

namespace ActorPhysics.Hosts.Tests.Connections;

/// <summary>What happens to one connection of Akka.Remote does not end the node.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class BadConnectionTests
{
    [Fact]
    public Task A_service_refuses_bad_peers_and_calls_them_again() => CallBadPeersAsync(NodeSetup.AddActorPhysics);

    [Theory]
    [InlineData(NodeSetup.AkkaHosting, "")]
    [InlineData(NodeSetup.AkkaHosting, "actorphysics.node.takes-replicas = off")]
    [InlineData(NodeSetup.ActorSystemSetup, "")]
    [InlineData(NodeSetup.HoconAlone, "")]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public Task A_node_of_any_setup_refuses_bad_peers_and_calls_them_again(NodeSetup setup, string settings) => CallBadPeersAsync(setup, settings);

    [Fact]
    public async Task A_handshake_may_fail_before_the_node_has_started()
    {
        await using var node = new TlsNode(NodeSetup.ActorSystemSetup);

        await FailHandshakeAsync(node, BadPeer.CloseAsync);
    }

    [Fact]
    public async Task A_node_from_HOCON_alone_guards_a_handshake_that_began_before_its_start()
    {
        await using var node = new TlsNode(NodeSetup.HoconAlone);

        await FailHandshakeAsync(node, async socket =>
        {
            await node.StartAsync();
            await BadPeer.CloseAsync(socket);
        });
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task The_applications_own_adapters_and_addresses_stay()
    {
        const string Settings = "akka { remote.dot-netty.tcp.applied-adapters = [trttl], actor.provider = remote }";
        await using var node = new TlsNode(NodeSetup.AkkaHosting, Settings);

        await node.StartAsync();

        Assert.Equal("akka.trttl.ssl.tcp", ((ExtendedActorSystem)node.System).Provider.DefaultAddress.Protocol);
    }

    [Fact]
    public async Task A_connection_whose_handshake_gets_no_answer_is_closed()
    {
        await using var node = new TlsNode(NodeSetup.ActorSystemSetup, "akka.remote.dot-netty.tcp.connection-timeout = 4 s");

        await FailHandshakeAsync(node, BadPeer.UntilClosedAsync);

        await node.WarnsAsync("the peer did not answer in time");
    }

    [Fact]
    public async Task A_node_answers_its_peers_after_callers_have_sent_garbage_or_hung_up()
    {
        await using var node = new TlsNode(NodeSetup.ActorSystemSetup);
        await node.StartAsync();

        Func<Socket, Task>[] faults = [BadPeer.ResetAsync, BadPeer.CloseAsync, BadPeer.SendGarbageAsync];
        foreach (Func<Socket, Task> fault in faults.SelectMany(each => Enumerable.Repeat(each, 20)))
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(IPAddress.Loopback, node.Port);
            await fault(socket);
        }

        await node.AnswersPeerAsync();
        Assert.InRange(node.Warnings.Count(line => line.Contains("TLS handshake", StringComparison.Ordinal)), 1, 10);
        await node.WarnsAsync("with 127.0.0.1 failed: the peer does not speak TLS");
    }

    [Fact]
    public async Task A_message_whose_handling_throws_does_not_restart_the_nodes_actor()
    {
        await using var node = new TlsNode(NodeSetup.ActorSystemSetup);
        await node.StartAsync();
        object before = await CoreAsync();

        node.System.ActorSelection($"/user/{PhysicsNode.ActorName}").Tell(new AskCore(_ => throw new InvalidDataException("a bad message")));

        Assert.Same(before, await CoreAsync());

        Task<object> CoreAsync() => node.System.GetActorPhysics().AskCoreAsync<object>((core, answer) => answer(core), Eventually.Patience);
    }

    private static async Task CallBadPeersAsync(NodeSetup setup, string settings = "")
    {
        await using var node = new TlsNode(setup, settings);
        await node.StartAsync();
        using var foreign = new CertificateMaker();
        TlsOptions[] refused =
        [
            foreign.Issue("foreign", ["node-2.shop"], asPfx: true),
            node.Certificates.Issue("expired", ["node-2.shop"], expired: true, asPfx: true),
            node.Certificates.Issue("client", ["reader.shop"], asPfx: true),
        ];

        await Task.WhenAll(
        [
            FailHandshakeAsync(node, BadPeer.CloseAsync),
            FailHandshakeAsync(node, BadPeer.ResetAsync),
            FailHandshakeAsync(node, BadPeer.SendGarbageAsync),
            .. refused.Select(files => FailHandshakeAsync(node, socket => BadPeer.PresentAsync(socket, files))),
        ]);
    }

    /// <summary>The second call shows that the system has outlived the first, and no longer waits for it.</summary>
    private static async Task FailHandshakeAsync(TlsNode node, Func<Socket, Task> fault)
    {
        using var peer = new BadPeer();
        using Socket first = await peer.AcceptFromAsync(node.System);

        await fault(first);

        using Socket second = await peer.AcceptFromAsync(node.System);
        Assert.Null(CoordinatedShutdown.Get(node.System).ShutdownReason);
        await node.WarnsAsync($"TLS handshake with {peer.Address} failed");
    }
}
