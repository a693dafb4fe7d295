using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Replication;
using ActorPhysics.Protocol.Line.Roles;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Protocol.Reads;

/// <summary>
/// Linearizable reads on a follower (Raft thesis §6.4): it asks the leader for a read certificate and answers when its own A has reached
/// the frontier. Reads that arrive soon after a question share the next one, never one that was sent already.
/// </summary>
internal sealed class ForwardedReads(ReplicaState state, IRoleSwitch roles)
{
    private const int MaxQuestions = 32;

    // A read does not wait for the answer to a question that is older than this, or a distant leader would cost it up to two round trips.
    private static readonly TimeSpan Spacing = TimeSpan.FromMilliseconds(5);

    // Oldest first.
    private readonly List<Question> _asked = [];
    private List<RequestToken> _next = [];

    public bool IsAwaited => _asked.Count > 0 || _next.Count > 0;

    public void Forward(IReadOnlyList<RequestToken> requests)
    {
        _next.AddRange(requests);
        AskIfDue();
    }

    public void Resend()
    {
        if (_asked.Count > 0 && !state.Leader.IsNone)
        {
            Send();
        }
    }

    /// <summary>An answer also serves the reads of all earlier questions, since they began before it was asked for.</summary>
    public void OnAnswer(ReadIndexAnswer answer, LogReceiver receiver)
    {
        int answered = _asked.FindIndex(question => question.Token == answer.Token) + 1;
        if (answered == 0)
        {
            return;
        }

        List<RequestToken> ready = answered == 1 ? _asked[0].Reads : [.. _asked.Take(answered).SelectMany(question => question.Reads)];
        _asked.RemoveRange(0, answered);
        if (answer.Evidence is { } evidence
            && state.Configurations.Find(evidence.ConfigEpoch, receiver.Matched) is { } configuration
            && ReadCertificate.TryProve(evidence, configuration) is { } certificate)
        {
            receiver.Learn(evidence.Commit.Evidence);
            roles.Applier.AwaitRead(LineReadLevel.Strong, ready, certificate.ReadIndex, certificate);
        }
        else
        {
            Refuse(ready, Refusal.Unavailable);
        }

        AskIfDue();
    }

    /// <summary>Ends reads that were asked for too long ago, and asks again for the others: the question or its answer may be lost.</summary>
    public void OnTick(MonotonicTime giveUpBefore)
    {
        if (_asked.Count > 0 && _asked[0].AskedAt < giveUpBefore)
        {
            RefuseAll(Refusal.Unavailable);
        }

        Resend();
    }

    public void RefuseAll(Refusal refusal)
    {
        Refuse([.. _asked.SelectMany(question => question.Reads)], refusal);
        Refuse(_next, refusal);
        _asked.Clear();
        _next = [];
    }

    private void AskIfDue()
    {
        bool mayAsk = _asked.Count == 0 || (_asked.Count < MaxQuestions && state.Now.Since(_asked[^1].AskedAt) >= Spacing);
        if (_next.Count == 0 || !mayAsk)
        {
            return;
        }

        // Drawn, not counted: an answer to a former run or a former role of this replica must not match.
        _asked.Add(new Question(new ReadIndexToken(state.Random.Next() | 1), state.Now, _next));
        _next = [];
        Send();
    }

    private void Send() => state.SendNow(new ReadIndexRequest(state.EnvelopeTo(state.Leader), _asked[^1].Token));

    private void Refuse(List<RequestToken> requests, Refusal refusal)
    {
        if (requests.Count > 0)
        {
            state.Emit(new RefuseRequests(requests, refusal, state.Leader));
        }
    }

    /// <summary>Makes this, new in a fork, what <paramref name="other"/> is.</summary>
    public void CopyFrom(ForwardedReads other)
    {
        // The reads of a question never change once it is asked.
        _asked.AddRange(other._asked);
        _next = [.. other._next];
    }

    public void DigestTo(FingerprintBuilder digest)
    {
        digest.Add(_next);
        digest.Add(_asked.Count);
        foreach (Question question in _asked)
        {
            digest.Add(question.Reads);
            digest.Add(question.Token.Value);
            digest.AddAge(question.AskedAt, state.Options.ElectionTimeoutMaximum);
        }
    }

    private readonly record struct Question(ReadIndexToken Token, MonotonicTime AskedAt, List<RequestToken> Reads);
}
