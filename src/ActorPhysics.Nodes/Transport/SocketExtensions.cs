using System.Net;
using System.Net.Sockets;

namespace ActorPhysics.Nodes.Transport;

internal static class SocketExtensions
{
    /// <summary>The other end; null when the peer has gone already.</summary>
    public static EndPoint? RemoteEndPointOrNull(this Socket socket)
    {
        try
        {
            return socket.RemoteEndPoint;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    /// <summary>Closing a socket with unread input resets the connection, and the reset can overtake the last words.</summary>
    public static void DiscardInput(this Socket socket)
    {
        const int MaxDiscards = 16;
        Span<byte> discarded = stackalloc byte[4096];
        for (int i = 0; i < MaxDiscards && socket.Receive(discarded, SocketFlags.None, out _) > 0; i++)
        {
        }
    }

    /// <summary>The outcome of a non-blocking connect, once the socket is writable.</summary>
    public static SocketError TakeError(this Socket socket) =>
        (SocketError)(int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
}
