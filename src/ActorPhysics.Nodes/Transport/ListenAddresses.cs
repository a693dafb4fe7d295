using System.Net;
using System.Net.Sockets;
using ActorPhysics.Hosting.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Transport;

/// <summary>Turns a configured address into the endpoints to bind.</summary>
internal static class ListenAddresses
{
    /// <exception cref="TransportConfigurationException">The name has no address on this machine.</exception>
    public static IPEndPoint[] Resolve(HostPort address, ILogger logger)
    {
        if (IPAddress.TryParse(address.Host, out IPAddress? ip) || address.IsLoopback)
        {
            return [new IPEndPoint(ip ?? IPAddress.Loopback, address.Port)];
        }

        try
        {
            return Choose(address, Dns.GetHostAddresses(address.Host), logger);
        }
        catch (SocketException cause)
        {
            throw new TransportConfigurationException($"Listening at {address} is impossible: the name cannot be resolved ({cause.Message}).", cause);
        }
    }

    /// <summary>All of a name's addresses that belong to this machine: a peer may dial any of them.</summary>
    public static IPEndPoint[] Choose(HostPort address, IPAddress[] resolved, ILogger logger)
    {
        IPAddress[] local = [.. resolved.Distinct().Where(IsLocal)];
        if (local.Length == 0)
        {
            throw new TransportConfigurationException(
                $"Listening at {address} is impossible: none of its addresses ({string.Join<IPAddress>(", ", resolved)}) belongs to this machine.");
        }

        if (Array.TrueForAll(local, IPAddress.IsLoopback))
        {
            TransportLog.LoopbackOnly(logger, address.Host, local[0]);
        }

        return [.. local.Select(ip => new IPEndPoint(ip, address.Port))];
    }

    private static bool IsLocal(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
