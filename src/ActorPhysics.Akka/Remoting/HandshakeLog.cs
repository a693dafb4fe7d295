using System.Net;
using Akka.Event;

namespace ActorPhysics.Akka.Remoting;

/// <summary>Logs each peer's failed TLS handshakes once a minute for each reason. Callable from any thread.</summary>
internal sealed class HandshakeLog(TimeProvider time)
{
    public const int MaxLinesPerPeriod = 64;

    public static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly HashSet<(string Peer, string Reason)> _logged = [];
    private long _periodStart;

    /// <summary>Names a peer that has dialled this node. Its port differs at each attempt, so it is left out.</summary>
    public static string HostOf(IPEndPoint peer) => (peer.Address.IsIPv4MappedToIPv6 ? peer.Address.MapToIPv4() : peer.Address).ToString();

    public void Warn(ILoggingAdapter log, string peer, string reason)
    {
        if (IsNews(peer, reason))
        {
            log.Warning("Akka.Remote's TLS handshake with {0} failed: {1}", peer, reason);
        }
    }

    public bool IsNews(string peer, string reason)
    {
        lock (_gate)
        {
            if (_logged.Count == 0 || time.GetElapsedTime(_periodStart) >= Period)
            {
                _logged.Clear();
                _periodStart = time.GetTimestamp();
            }

            return _logged.Count < MaxLinesPerPeriod && _logged.Add((peer, reason));
        }
    }
}
