using ActorPhysics.Core.Bft;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Nodes.Replicas.Bft;

/// <summary>Brings results and waiting clients together, whichever comes first. Only results that a client asks for are signed.</summary>
internal sealed class PendingReplies(BftMemberState state)
{
    private const int MaxRecent = 1024;
    private const long MaxRecentBytes = 16 * 1024 * 1024;
    private const int PatienceTicks = 300;

    private readonly OrderedDictionary<Digest, (long Since, Action<byte[]?> Answer)> _waiting = [];
    private readonly Dictionary<Digest, Outcome> _recent = [];
    private readonly Queue<Digest> _recentOrder = new();
    private long _recentBytes;
    private long _ticks;

    /// <param name="answer">Called once: with the encoded reply, or with null if there will be none.</param>
    public void Await(Digest request, Action<byte[]?> answer)
    {
        if (_recent.TryGetValue(request, out Outcome? outcome))
        {
            answer(Sign(request, outcome));
        }
        else if (!_waiting.TryGetValue(request, out var earlier))
        {
            _waiting.Add(request, (_ticks, answer));
        }
        else
        {
            // A faulty member can send a client's request too, and must not take the client's place.
            _waiting[request] = (earlier.Since, earlier.Answer + answer);
        }
    }

    public void Add(Digest request, QuorumCertificate commit, byte[] results)
    {
        var outcome = new Outcome(commit, results);
        if (_waiting.Remove(request, out var waiting))
        {
            waiting.Answer(Sign(request, outcome));
        }

        if (_recent.TryAdd(request, outcome))
        {
            _recentOrder.Enqueue(request);
            _recentBytes += results.Length;
        }

        while ((_recent.Count > MaxRecent || _recentBytes > MaxRecentBytes) && _recent.Remove(_recentOrder.Dequeue(), out Outcome? dropped))
        {
            _recentBytes -= dropped.Results.Length;
        }
    }

    public void Tick() => GiveUp(before: ++_ticks - PatienceTicks);

    public void GiveUp(long before = long.MaxValue)
    {
        while (_waiting.Count > 0 && _waiting.GetAt(0).Value is var oldest && oldest.Since < before)
        {
            _waiting.RemoveAt(0);
            oldest.Answer(null);
        }
    }

    private byte[]? Sign(Digest request, Outcome outcome)
    {
        if (state.IsBarred)
        {
            return null;
        }

        Statement statement = SignedReply.StatementOf(request, outcome.Results, outcome.Commit);
        return BftCodec.Encode(new SignedReply(state.Sign(statement), outcome.Results, outcome.Commit) { KeyChanges = [.. state.Group.Changes] });
    }

    private sealed record Outcome(QuorumCertificate Commit, byte[] Results);
}
