using System.Net;
using System.Net.Sockets;

namespace ActorPhysics.Testing;

internal static class LoopbackPorts
{
    // Bounds the file descriptors that a long test run holds.
    private const int MaximumReservations = 1024;

    private static readonly Queue<Socket> Reservations = new();

    /// <summary>
    /// Finds distinct free ports. On Linux they stay reserved by a socket that is bound but does not listen: a server can still listen there and
    /// connections are refused until it does, but the system gives the port to no other search and to no outgoing connection. Other systems
    /// would refuse the server too, so there the ports are only free now.
    /// </summary>
    public static int[] Find(int count)
    {
        Socket[] sockets = [.. Enumerable.Range(0, count).Select(_ => BindFreePort())];
        int[] ports = [.. sockets.Select(socket => ((IPEndPoint)socket.LocalEndPoint!).Port)];
        lock (Reservations)
        {
            Array.ForEach(sockets, Reservations.Enqueue);
            while (Reservations.Count > (OperatingSystem.IsLinux() ? MaximumReservations : 0))
            {
                Reservations.Dequeue().Dispose();
            }
        }

        return ports;
    }

    private static Socket BindFreePort()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket;
    }
}
