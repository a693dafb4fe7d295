using System.Net;
using System.Net.Sockets;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Nodes;

public sealed class LoopbackPortsTests
{
    [LinuxFact]
    public void A_reserved_port_is_given_to_nobody_else_and_takes_a_server()
    {
        int[] reserved = LoopbackPorts.Find(50);

        // Without reservations, several of these would get a found port.
        for (int search = 0; search < 2_000; search++)
        {
            using var other = new TcpListener(IPAddress.Loopback, 0);
            other.Start();
            Assert.DoesNotContain(((IPEndPoint)other.LocalEndpoint).Port, reserved);
        }

        using var client = new TcpClient();
        Assert.Equal(SocketError.ConnectionRefused, Assert.Throws<SocketException>(() => client.Connect(IPAddress.Loopback, reserved[0])).SocketErrorCode);
        using var server = new TcpListener(IPAddress.Loopback, reserved[0]);
        server.Start();
        using var served = new TcpClient("127.0.0.1", reserved[0]);
        Assert.True(served.Connected);
    }
}
