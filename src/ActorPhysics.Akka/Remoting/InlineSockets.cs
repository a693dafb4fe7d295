using System.Net.Sockets;
using System.Reflection;
using Akka.Actor;
using Akka.Event;
using DotNetty.Transport.Channels;
using DotNetty.Transport.Channels.Sockets;

namespace ActorPhysics.Akka.Remoting;

/// <summary>
/// Has .NET complete the operations of Akka.Remote's sockets on the thread that polls them, and not on the pool. DotNetty only passes each
/// completion on to a thread of its own. The public switch for this covers the whole process, whose other sockets run code that may block.
/// </summary>
internal static class InlineSockets
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    private static readonly FieldInfo? SocketOfChannel = typeof(AbstractSocketChannel).GetField("Socket", Hidden);
    private static readonly PropertyInfo? IsInline = typeof(Socket).GetProperty("PreferInlineCompletions", Hidden);

    private static bool IsSupported => SocketOfChannel is not null && IsInline is { CanWrite: true };

    /// <summary>Windows has no such switch, which the manual says.</summary>
    public static void WarnIfUnsupported(ActorSystem system)
    {
        if (!IsSupported && !OperatingSystem.IsWindows())
        {
            system.Log.Warning("With these versions of .NET and DotNetty, Akka.Remote stops while the thread pool is blocked");
        }
    }

    public static void Add(IChannel channel)
    {
        if (IsSupported && channel is AbstractSocketChannel)
        {
            IsInline!.SetValue(SocketOfChannel!.GetValue(channel), true);
        }
    }
}
