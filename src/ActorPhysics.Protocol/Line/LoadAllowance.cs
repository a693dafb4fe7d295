namespace ActorPhysics.Protocol.Line;

/// <summary>
/// Extra time on a replica's timers while nodes are overloaded; <c>default</c> is none. It affects liveness only: leases and the promises behind them keep their
/// length. See docs/design/overload.md.
/// </summary>
/// <param name="HeartbeatDelay">Added to the heartbeat interval.</param>
/// <param name="RoundTrip">How much longer than usual a request and its durable answer may take.</param>
internal readonly record struct LoadAllowance(TimeSpan HeartbeatDelay, TimeSpan RoundTrip)
{
    /// <summary>Added to a timeout after which a peer counts as silent.</summary>
    public TimeSpan Silence => RoundTrip * 2;
}
