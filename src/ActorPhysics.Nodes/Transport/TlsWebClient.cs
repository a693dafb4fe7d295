using ActorPhysics.Machines.Effects;

namespace ActorPhysics.Nodes.Transport;

/// <summary>Clients of web services that want to know who calls, and that must prove themselves to the caller as well.</summary>
internal static class TlsWebClient
{
    /// <param name="credentials">Looked at for each connection, so that renewed certificates need no restart.</param>
    public static HttpClient Create(TlsCredentials credentials) => new(new PostRedirectHandler(new SocketsHttpHandler
    {
        AllowAutoRedirect = false,
        PooledConnectionLifetime = TimeSpan.FromMinutes(5),

        // The handshake is with whoever is connected to, which must be the service itself.
        UseProxy = false,
        ConnectCallback = (context, cancellation) => new(TlsHandshake.CallServiceAsync(context.DnsEndPoint, credentials, cancellation)),
    }))
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };
}
