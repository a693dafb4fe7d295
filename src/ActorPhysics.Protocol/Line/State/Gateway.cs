using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Messages;

namespace ActorPhysics.Protocol.Line.State;

/// <summary>
/// Lets in only what a living member of this very group sent to this very replica. A restarted member is known by its higher run, after
/// which its former process is not heard any more; in crash-stop a second run is not heard at all.
/// </summary>
internal sealed class Gateway(ReplicaState state)
{
    private (ReplicaId Key, JournalMark Value)[] _marks = [];

    // Peers whose mismatch was reported and who have not been admitted since.
    private ImmutableSortedSet<ReplicaId> _rejected = [];

    public bool Admits(LineMessage message)
    {
        Envelope envelope = message.Envelope;
        if (envelope.To != state.Self)
        {
            AnswerForPredecessor(message);
        }

        if (envelope.Group != state.Configuration.Group
            || envelope.Incarnation != state.Configuration.Incarnation
            || envelope.To != state.Self
            || envelope.From == state.Self
            || !(state.Configurations.Knows(envelope.From) || IsForAnybody(message))
            || !state.Configuration.FailureModel.Admits(envelope.FromRun))
        {
            return false;
        }

        return IsOfThisFounding(message) && (message is RollbackSuspected || IsFromWaitingReplica(message, state.Configuration) || IsFromNewestRun(envelope)) && !IsForAnotherRun(message);
    }

    public bool HasHeard(ReplicaId peer) => MarkOf(peer) != default;

    /// <summary>Whether the sender hears no leader, and so may have been removed without knowing it.</summary>
    public static bool SeeksMembers(LineMessage message) => message is PreVoteRequest or VoteRequest or MembershipInquiry;

    /// <summary>Such a sender may never join, and an operator may give its id to another node. So neither its run nor its node is remembered.</summary>
    public static bool IsFromWaitingReplica(LineMessage message, GroupConfiguration newest) =>
        message is MembershipInquiry && message.Envelope.From.CompareTo(newest.HighestReplica) > 0;

    /// <summary>What this replica has lost according to a peer, or null when the suspicion is unfounded.</summary>
    public string? LossShownBy(RollbackSuspected suspicion)
    {
        (ReplicaId peer, JournalMark seen, LogPosition acknowledged) = (suspicion.Envelope.From, suspicion.Seen, suspicion.Acknowledged);
        if (seen.IsAheadOf(state.Run, state.Stamp))
        {
            return $"{peer} saw its journal at {seen.Durable} of {seen.Run}";
        }

        // A later leader may have pruned the entry, and a damaged log is known to be short.
        bool mustHold = state.Damage is null && suspicion.Envelope.Epoch == state.Epoch && acknowledged.Index > state.Log.Base.Index;
        return mustHold && state.Log.EpochAt(acknowledged.Index) != acknowledged.Epoch ? $"it lacks entry {acknowledged}, which it acknowledged to {peer}" : null;
    }

    /// <summary>A replica that starts on an empty or old disk may know only replicas that have been replaced too. Their successors answer it.</summary>
    private void AnswerForPredecessor(LineMessage message)
    {
        Envelope envelope = message.Envelope;
        bool isOfThisGroup = envelope.Group == state.Configuration.Group && envelope.Incarnation == state.Configuration.Incarnation;
        if (!isOfThisGroup || !SeeksMembers(message))
        {
            return;
        }

        if (state.FarewellTo(envelope.From) is { } farewell)
        {
            state.SendNow(farewell);
        }
        else if (envelope.Stamp.IsPresent && MarkOf(envelope.From) is var seen && seen.IsAheadOf(envelope.FromRun, envelope.Stamp))
        {
            // It is still a member, and its leader may never have heard what it lost.
            state.SendNow(new RollbackSuspected(state.EnvelopeTo(envelope.From), seen, acknowledged: default));
        }
    }

    /// <summary>This run may have started from a restored disk, without the log that the sender compared.</summary>
    private bool IsForAnotherRun(LineMessage message)
    {
        uint nonce = message switch
        {
            VoteAnswer vote => vote.CandidateNonce,
            TransferNow order when order.Successor == state.Self => order.SuccessorNonce,
            _ => 0,
        };
        return nonce != 0 && nonce != state.Stamp.Nonce;
    }

    private bool IsOfThisFounding(LineMessage message)
    {
        ReplicaId peer = message.Envelope.From;
        if (LineageRules.Mismatch(state, message.Envelope.Stamp, IsOfLeader(message)) is not { } reason)
        {
            _rejected = _rejected.IsEmpty ? _rejected : _rejected.Remove(peer);
            return true;
        }

        bool mayBeOurs = reason == LineageRules.FoundedSeparately
            && LineageRules.MayBeDeposedFounder(state, message.Envelope.Stamp.Lineage, message.Envelope.Epoch);
        if (!mayBeOurs && !_rejected.Contains(peer))
        {
            _rejected = _rejected.Add(peer);
            state.Emit(new PeerRejected(peer, reason));
        }

        return false;
    }

    private bool IsFromNewestRun(in Envelope envelope)
    {
        SenderStamp stamp = envelope.Stamp;
        JournalMark known = MarkOf(envelope.From);
        if (known.IsAheadOf(envelope.FromRun, stamp))
        {
            if (stamp.IsPresent)
            {
                state.SendNow(new RollbackSuspected(state.EnvelopeTo(envelope.From), known, acknowledged: default));
            }

            return false;
        }

        if (envelope.FromRun != known.Run || stamp.Durable > known.Durable)
        {
            ReplicaMap.Set(ref _marks, envelope.From, new JournalMark(envelope.FromRun, stamp.Nonce, stamp.Durable));
        }

        // A fenced message changes nothing on disk. Its sender is stored when the next other one comes.
        if (envelope.Epoch >= state.Epoch && state.Metadata is not null)
        {
            StoreNewPeers();
        }

        return true;
    }

    private void StoreNewPeers()
    {
        foreach ((ReplicaId peer, JournalMark seen) in _marks)
        {
            if (seen.Nonce != 0 && StoredMarkOf(peer) == default && !state.Configuration.HasRemoved(peer))
            {
                ImmutableArray<FirstRun> kept = state.Metadata!.FirstRuns.RemoveAll(first => state.FarewellTo(first.Peer) is not null);
                var heard = new FirstRun(peer, seen.Run == FirstRun.Number ? seen.Nonce : FirstRun.UnknownNonce);
                state.Store(state.Metadata with { FirstRuns = kept.Add(heard) }, isPromise: false);
            }
        }
    }

    /// <summary>The most that this run has seen of the peer's journal, or else what an earlier run stored.</summary>
    private JournalMark MarkOf(ReplicaId peer) => ReplicaMap.Get(_marks, peer) is var seen && seen != default ? seen : StoredMarkOf(peer);

    private JournalMark StoredMarkOf(ReplicaId peer)
    {
        foreach (FirstRun first in state.Metadata?.FirstRuns ?? [])
        {
            if (first.Peer == peer)
            {
                return new JournalMark(FirstRun.Number, first.Nonce, Durable: default);
            }
        }

        return default;
    }

    /// <summary>
    /// Who is behind does not know the newest members yet: it hears whoever leads or stands (Raft thesis §4.1), and who was a member once may
    /// ask what became of it. Anything else is for members only.
    /// </summary>
    private static bool IsForAnybody(LineMessage message) =>
        IsOfLeader(message) || message is PreVoteRequest or VoteRequest or MembershipInquiry or MembershipEnded or RollbackSuspected;

    /// <summary>Whether only the leader of the message's epoch sends such a message.</summary>
    public static bool IsOfLeader(LineMessage message) =>
        message is AppendEntries or Heartbeat or SnapshotChunk or TransferNow or ReadIndexAnswer or RepairAnswer or Quiesce;

    /// <summary>Answers a message of a lower epoch, unless it is itself an answer.</summary>
    public void Fence(LineMessage message)
    {
        if (message is AppendEntries or Heartbeat or SnapshotChunk or Quiesce)
        {
            state.SendWhenDurable(new EpochFenced(state.EnvelopeTo(message.Envelope.From)));
        }
    }

    public Gateway Fork(ReplicaState forked) => new(forked) { _marks = ((ReplicaId, JournalMark)[])_marks.Clone(), _rejected = _rejected };

    public void DigestTo(FingerprintBuilder digest) =>
        digest.AddUnordered(_marks, static (each, known) =>
        {
            each.Add(known.Key);
            each.Add(known.Value.Run);
        });
}
