using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Nodes.Configuration.Hocon;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using DotNetty.Handlers.Tls;
using DotNetty.Transport.Channels;

namespace ActorPhysics.Akka.Remoting;

/// <summary>
/// Sees each connection of Akka.Remote begin: it joins the <see cref="InlineSockets"/>, and with TLS it gets a <see cref="HandshakeHandler"/>. The
/// guard also ends a node whose remoting has stopped. Akka.Remote loads it as an adapter, but gets its own transport back, so addresses and bytes
/// stay the same. See docs/design/akka-connections.md.
/// </summary>
internal sealed class TransportGuard : ITransportAdapterProvider
{
    private const string Name = "actorphysics-guard";
    private const string Tcp = "akka.remote.dot-netty.tcp";

    /// <summary>Has the guard in place before the system's first connection.</summary>
    public static Config AddTo(Config config)
    {
        if (!AsksForTls(config))
        {
            return config;
        }

        IEnumerable<string> adapters = config.GetStringList($"{Tcp}.applied-adapters").Union([Name], StringComparer.Ordinal);

        // Akka.Remote cannot load an adapter whose type name contains a space.
        return $"""
            akka.remote.adapters.{Name} = "{typeof(TransportGuard).FullName},{typeof(TransportGuard).Assembly.GetName().Name}"
            {Tcp}.applied-adapters = [{string.Join(", ", adapters.Select(HoconTree.Quote))}]
            """ + config;
    }

    /// <summary>Checks that the guard works. If the system's configuration lacks the adapter, this installs the guard first.</summary>
    /// <exception cref="PhysicsConfigurationException">Akka.Remote uses TLS, and the guard does not work with its version.</exception>
    public static void Start(ExtendedActorSystem system)
    {
        try
        {
            foreach (DotNettyInternals transport in system.Provider is IRemoteActorRefProvider remote ? DotNettyInternals.AllOf(remote) : [])
            {
                IChannel listener = transport.Listener!;
                GuardOutgoing(transport, system);
                if (transport.HasTls)
                {
                    Task.Run(() => VerifyAsync(transport, system.Provider.DefaultAddress)).GetAwaiter().GetResult();
                }

                listener.Pipeline.AddFirst(new IncomingHook(HandlersFor(transport, system)));
                InlineSockets.WarnIfUnsupported(system);
                foreach (IChannel channel in transport.Connections.Append(listener))
                {
                    InlineSockets.Add(channel);
                }

                _ = NodeExit.Of(system).FailAfterAsync(listener.CloseCompletion, "Akka.Remote has stopped listening");
            }
        }
        catch (Exception fault) when (fault is MissingMemberException or InvalidCastException or NotSupportedException)
        {
            string problem = $"ActorPhysics cannot guard Akka.Remote {typeof(Transport).Assembly.GetName().Version} ({fault.Message})";
            if (AsksForTls(system.Settings.Config))
            {
                throw new PhysicsConfigurationException(
                    $"{problem}, so a failed TLS handshake could end healthy nodes. Use the version of Akka.NET that ActorPhysics.Akka asks for.");
            }

            system.Log.Warning("{0}, so this node will not notice if its remoting stops", problem);
        }
    }

    public Transport Create(Transport wrappedTransport, ExtendedActorSystem system)
    {
        try
        {
            if (DotNettyInternals.Of(wrappedTransport) is { HasTls: true } transport)
            {
                GuardOutgoing(transport, system);
            }
        }
        catch (MissingMemberException fault)
        {
            // An exception here would hang the creation of the system. The node's start meets the same fault, and refuses.
            system.Log.Warning("ActorPhysics cannot guard Akka.Remote: {0}", fault.Message);
        }

        return wrappedTransport;
    }

    private static bool AsksForTls(Config config) => config.GetString($"{Tcp}.enable-ssl") is "on" or "true" or "yes";

    private static void Prepare(IChannel channel, Func<HandshakeHandler>? newHandler)
    {
        InlineSockets.Add(channel);
        if (newHandler is not null)
        {
            channel.Pipeline.AddLast(newHandler());
        }
    }

    private static Func<HandshakeHandler>? HandlersFor(DotNettyInternals transport, ActorSystem system)
    {
        var failures = new HandshakeLog(TimeProvider.System);
        ILoggingAdapter log = Logging.GetLogger(system, typeof(TransportGuard));
        TimeSpan timeout = new AkkaProtocolSettings(system.Settings.Config).HandshakeTimeout;
        return transport.HasTls ? () => new HandshakeHandler(failures, log, timeout) : null;
    }

    private static void GuardOutgoing(DotNettyInternals transport, ActorSystem system)
    {
        IEventLoopGroup former = transport.ClientLoops;
        if (former.GetNext() is OutgoingLoop)
        {
            return;
        }

        Func<HandshakeHandler>? newHandler = HandlersFor(transport, system);
        transport.ClientLoops = new MultithreadEventLoopGroup(group => new OutgoingLoop(group, newHandler), former.Items.Count());
        if (transport.Listener is null)
        {
            _ = former.ShutdownGracefullyAsync();
            return;
        }

        system.RegisterOnTermination(() => _ = former.ShutdownGracefullyAsync());
        if (newHandler is null)
        {
            return;
        }

        foreach (IChannel channel in transport.Connections.Where(channel => channel.EventLoop.Parent == former))
        {
            channel.EventLoop.Execute(() => GuardIfPending(channel, newHandler()));
        }
    }

    private static void GuardIfPending(IChannel channel, HandshakeHandler handler)
    {
        if (channel.Active && !DotNettyInternals.HandshakeOf(channel).Task.IsCompleted)
        {
            channel.Pipeline.AddAfter(channel.Pipeline.Context<TlsHandler>().Name, Name, handler);
            handler.Begin(channel);
        }
    }

    private static async Task VerifyAsync(DotNettyInternals transport, Address address)
    {
        IChannel channel = await transport.NewChannelAsync(address).ConfigureAwait(false);
        try
        {
            // The channel's thread builds the pipeline after it has reported the registration.
            IChannelHandler[] handlers = await channel.EventLoop.SubmitAsync(() => channel.Pipeline.ToArray()).ConfigureAwait(false);
            if (handlers.SkipWhile(handler => handler is not TlsHandler).ElementAtOrDefault(1) is not HandshakeHandler)
            {
                throw new NotSupportedException("its outgoing connections are set up in an unknown way");
            }

            _ = DotNettyInternals.HandshakeOf(channel);
        }
        finally
        {
            await channel.CloseAsync().ConfigureAwait(false);
        }
    }

    /// <summary>After the registration, Akka.Remote puts TLS at the front of the pipeline and its own handlers at the end.</summary>
    private sealed class OutgoingLoop(IEventLoopGroup group, Func<HandshakeHandler>? newHandler) : SingleThreadEventLoop(group), IEventLoopGroup
    {
        Task IEventLoopGroup.RegisterAsync(IChannel channel)
        {
            Prepare(channel, newHandler);
            return RegisterAsync(channel);
        }
    }

    /// <summary>The messages in a listener's pipeline are the connections that it has accepted.</summary>
    private sealed class IncomingHook(Func<HandshakeHandler>? newHandler) : ChannelHandlerAdapter
    {
        public override void ChannelRead(IChannelHandlerContext context, object message)
        {
            Prepare((IChannel)message, newHandler);
            context.FireChannelRead(message);
        }
    }
}
