using System.Net;
using System.Net.Sockets;

namespace ActorPhysics.Testing;

internal static class LoopbackPorts
{
    /// <summary>Finds ports that are free now. All are held at once, so that none is returned twice.</summary>
    public static int[] Find(int count)
    {
        TcpListener[] listeners = [.. Enumerable.Range(0, count).Select(_ => TcpListenerOnFreePort())];
        int[] ports = [.. listeners.Select(listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        Array.ForEach(listeners, listener => listener.Dispose());
        return ports;
    }

    private static TcpListener TcpListenerOnFreePort()
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return listener;
    }
}
