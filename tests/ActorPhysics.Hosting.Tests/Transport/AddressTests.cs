using System.Net;
using System.Net.Sockets;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Dialing;

namespace ActorPhysics.Hosting.Tests.Transport;

public sealed class AddressTests
{
    [Fact]
    public void A_name_that_resolves_to_loopback_only_is_bound_at_every_address_with_a_warning()
    {
        var log = new RecordingLogger();
        IPAddress[] resolved = [IPAddress.Parse("127.0.1.1"), IPAddress.Loopback];

        Assert.Equal(resolved, ListenAddresses.Choose(new HostPort("db1", 7400), resolved, log).Select(bound => bound.Address));
        Assert.Equal(1, log.Count("db1 resolves to loopback only (127.0.1.1)"));
    }

    [Fact]
    public async Task A_dial_gets_past_an_address_that_drops_packets()
    {
        using TestNode node = await TestNode.StartAsync(1);
        var silent = new IPEndPoint(IPAddress.Parse("127.0.1.1"), node.Address.Port);

        // Linux drops the SYN when the accept queue is full.
        using var full = new TcpListener(silent);
        full.Start(backlog: 0);
        using var queued = new TcpClient();
        await queued.ConnectAsync(silent).Within();

        using Socket socket = await Dialer.ConnectAsync([silent.Address, IPAddress.Loopback], silent.Port, CancellationToken.None).Within();
        Assert.Equal(IPAddress.Loopback, ((IPEndPoint)socket.RemoteEndPoint!).Address.MapToIPv4());

        var won = new TaskCompletionSource<Socket?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var race = new ConnectRace(node.Loop, [silent.Address, IPAddress.Loopback], silent.Port, (winner, _) => won.SetResult(winner));
        await node.Loop.InvokeAsync(race.Start);
        using Socket? ofNode = await won.Task.Within();
        Assert.Equal(node.Address, ofNode?.RemoteEndPoint);
    }

    [Fact]
    public async Task Two_processes_that_dial_with_one_id_are_reported()
    {
        using TestNode original = await TestNode.StartAsync(1);
        using TestNode duplicate = await TestNode.StartAsync(1);
        using TestNode second = await TestNode.StartAsync(2);
        await PeerTests.ConnectAsync(original, second);
        await duplicate.AddPeerAsync(second);

        await second.Logger.SeesAsync("Duplicate node id: two processes connect as n1");
    }

    [Fact]
    public async Task A_node_that_nobody_dials_says_so()
    {
        using TestNode first = await TestNode.StartAsync(1);
        using TestNode second = await TestNode.StartAsync(2, TestNode.Quick with { IdleTimeout = TimeSpan.FromMilliseconds(50) });
        await second.AddPeerAsync(first);

        await second.Logger.SeesAsync("Node n1 has not connected");
    }
}
