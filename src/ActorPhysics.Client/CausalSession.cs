using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client;

/// <summary>
/// Remembers what one user or workflow has read and written, so that its causal reads never go back. Nodes keep nothing of it: to continue
/// elsewhere, pass <see cref="Token"/> on. See <see cref="ActorPhysicsClient.WithSession"/>. Thread-safe.
/// </summary>
/// <param name="token">Where to continue; null for a new session.</param>
public sealed class CausalSession(CausalToken? token = null)
{
    private readonly Lock _gate = new();
    private volatile CausalToken _token = token ?? CausalToken.Empty;

    /// <summary>Covers every reply so far.</summary>
    public CausalToken Token => _token;

    /// <summary>Makes later reads see what another session has seen.</summary>
    /// <exception cref="ArgumentException">The token is of another cluster.</exception>
    public void Merge(CausalToken other)
    {
        lock (_gate)
        {
            _token = _token.Merge(other);
        }
    }

    internal void Observe(in ClientResponse response)
    {
        // An older node sends no token. Only a linearizable read is then sure to cover its answer.
        bool isFromLog = response is { Outcome: ResponseOutcome.Ok or ResponseOutcome.Refused or ResponseOutcome.ResultTooLarge, Level: not (ConsistencyLevel.None or ConsistencyLevel.WeakWrite) };
        lock (_gate)
        {
            if (CausalToken.TryDecode(response.Token, _token.Cluster, out CausalToken? seen, out _) || isFromLog)
            {
                _token = _token.Merge(seen ?? CausalToken.Saturated);
            }
        }
    }
}
