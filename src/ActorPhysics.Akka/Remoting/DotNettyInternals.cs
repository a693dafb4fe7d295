using System.Collections;
using System.Reflection;
using Akka.Actor;
using Akka.Remote;
using Akka.Remote.Transport;
using DotNetty.Transport.Bootstrapping;
using DotNetty.Transport.Channels;

namespace ActorPhysics.Akka.Remoting;

/// <summary>
/// The private members of Akka.Remote's TCP transport that <see cref="TransportGuard"/> needs. Each member here throws a
/// <see cref="MissingMemberException"/> if this version of Akka.Remote lacks its counterpart.
/// </summary>
internal sealed class DotNettyInternals(Transport transport)
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
    private const string ClientLoopsField = "_clientEventLoopGroup";

    public bool HasTls => transport.SchemeIdentifier == "ssl.tcp";

    /// <summary>Null until the transport listens.</summary>
    public IChannel? Listener => Read<IChannel?>(transport, "ServerChannel");

    public IEnumerable<IChannel> Connections => Read<IEnumerable<IChannel>>(transport, "ConnectionGroup");

    /// <summary>The threads with which each outgoing connection registers.</summary>
    public IEventLoopGroup ClientLoops
    {
        get => Read<IEventLoopGroup>(transport, ClientLoopsField);
        set => FieldOf<IEventLoopGroup>(transport, ClientLoopsField).SetValue(transport, value);
    }

    /// <summary>The TCP transports of a system whose remoting has started.</summary>
    public static DotNettyInternals[] AllOf(IRemoteActorRefProvider provider) =>
    [
        .. ((IDictionary)Read<IEnumerable>(provider.Transport, "_transportMapping")).Values.Cast<IEnumerable<object>>()
            .SelectMany(pairs => pairs)
            .Select(pair => Of(Read<Transport>(pair, "<ProtocolTransport>k__BackingField")))
            .OfType<DotNettyInternals>(),
    ];

    /// <summary>Null unless Akka.Remote's own TCP transport lies below the adapters.</summary>
    public static DotNettyInternals? Of(Transport transport)
    {
        while (transport is AbstractTransportAdapter)
        {
            transport = Read<Transport>(transport, "WrappedTransport");
        }

        bool isAkkas = transport.GetType().Assembly == typeof(Transport).Assembly;
        return isAkkas && transport is not TestTransport ? new DotNettyInternals(transport) : null;
    }

    /// <summary>The handshake that the association of an open outgoing connection waits for.</summary>
    public static TaskCompletionSource<bool> HandshakeOf(IChannel channel) =>
        Read<TaskCompletionSource<bool>>(channel.Pipeline.Last(), "_tlsHandshakePromise");

    /// <summary>Sets up an outgoing channel as for an association, but does not connect it.</summary>
    public Task<IChannel> NewChannelAsync(Address address)
    {
        const string Name = "ClientFactory";
        MethodInfo? factory = transport.GetType().GetMethod(Name, BindingFlags.Instance | BindingFlags.NonPublic, [typeof(Address)]);
        return factory?.Invoke(transport, [address]) is Bootstrap bootstrap && bootstrap.RegisterAsync() is Task<IChannel> channel
            ? channel
            : throw new MissingMethodException(transport.GetType().Name, Name);
    }

    private static T Read<T>(object owner, string name) => (T)FieldOf<T>(owner, name).GetValue(owner)!;

    private static FieldInfo FieldOf<T>(object owner, string name)
    {
        for (Type? type = owner.GetType(); type is not null; type = type.BaseType)
        {
            if (type.GetField(name, Declared) is { } found && found.FieldType.IsAssignableTo(typeof(T)))
            {
                return found;
            }
        }

        throw new MissingFieldException(owner.GetType().Name, name);
    }
}
