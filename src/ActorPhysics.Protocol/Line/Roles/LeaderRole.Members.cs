using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Replication;

namespace ActorPhysics.Protocol.Line.Roles;

/// <summary>The leader's part in changes of its group's members, and in waking the group.</summary>
internal sealed partial class LeaderRole
{
    /// <inheritdoc cref="LineReplica.SilentPeers"/>
    public IEnumerable<ReplicaId> SilentPeers =>
        _peers.Where(peer => peer.Connected && State.Now.Since(peer.LastHeard) >= State.PeerTimeout).Select(peer => peer.Peer);

    /// <summary>A removed leader takes no writes: a quarantine asks only members whether they acknowledged an entry. See docs/design/bad-commands.md.</summary>
    private bool IsRemoved => State.Configuration.Find(State.Self) is null;

    /// <summary>If the change cannot begin now, the member stays silent and the host reports it again.</summary>
    public void OnReplacementHosted(ReplacementHosted hosted)
    {
        Stir();
        if (State.FarewellTo(hosted.Replacement) is { } farewell)
        {
            // The node has started a former member from an empty or old disk. It hosts a new replica once that one has retired.
            State.SendNow(farewell);
        }
        else if (_transfer is null && _membership.Replace(hosted.Lost, hosted.Replacement, _peers) is { } configuration)
        {
            Configure(configuration, []);
        }
    }

    private BarrierEntry NewBarrier() => new(new LogPosition(State.Epoch, State.Log.End.Next), _authority.Evidence)
    {
        Sessions = State.Log.End == LogIndex.Zero ? State.Metadata?.Sessions : null,
    };

    private void NoteLineage(PeerProgress peer, Lineage lineage)
    {
        peer.LineageId = lineage.Id;
        LineageRules.Confirm(State, _peers);
    }

    private void GoOnWithMembership()
    {
        if (_inSync is { DelaysMembership: true })
        {
            if (_inSync.Successor is { } backup)
            {
                HandOver(backup);
            }

            return;
        }

        if (_membership.NextStep(_peers) is { } next)
        {
            Configure(next, []);
        }
        else if (_peers.MostAdvanced(State) is var successor && _membership.IsDone(successor))
        {
            HandOver(successor!);
        }
    }

    /// <summary>The configuration counts from its entry on: first the positions and the peers, then whoever is new is fed.</summary>
    private void Configure(GroupConfiguration configuration, IReadOnlyList<RequestToken> requests)
    {
        var entry = new ConfigurationEntry(new LogPosition(State.Epoch, State.Log.End.Next), configuration);
        State.Append([entry]);
        Roles.Applier.AwaitWrite(entry.Position.Index, requests);
        _held = new LogIndex[configuration.Quorums.Members.Length];
        foreach (PeerProgress peer in _peers)
        {
            peer.Position = configuration.Quorums.PositionOf(peer.Peer);
        }

        _peers.AddRange(configuration.Members
            .Where(member => member.Replica != State.Self && _peers.TrueForAll(peer => peer.Peer != member.Replica))
            .Select(ProgressOf)
            .ToArray());
        FeedAll();
        AdvanceCommit();
    }

    private PeerProgress ProgressOf(Member member) =>
        new(member.Replica, State.Configuration.Quorums.PositionOf(member.Replica), State.Log.End.Next)
        {
            LastHeard = State.Now,
            Connected = !State.Lost.Contains(member.Replica),
        };

    /// <summary>Who leaves is fed until it knows that it has left, or cannot be reached.</summary>
    private bool HasLeft(PeerProgress peer) =>
        State.IsConfigurationCommitted
        && State.Configuration.Find(peer.Peer) is null
        && (peer.CommitHeard >= State.Configurations.NewestFrom || !peer.Connected || !peer.IsLive(State.Now, State.PeerTimeout * LeavingPatience));

    /// <summary>
    /// The change has made this leader a non-voter, and the trunk says so: it tells everybody where the trunk ends, asks the most advanced voter to
    /// stand at once, and stops leading.
    /// </summary>
    private void HandOver(PeerProgress successor)
    {
        SendRound();
        State.SendNow(new TransferNow(State.EnvelopeTo(successor.Peer), successor.Peer, State.Log.Tail) { SuccessorNonce = successor.Nonce });
        Roles.Follow(State.Epoch, ReplicaId.None, $"no voter any more in {State.Configuration.Epoch}");
    }

    /// <summary>Ends the group's silence, if there is one: everybody hears from the leader at once, and may count on that again.</summary>
    private void Stir(bool isWork = true)
    {
        if (_silence.Stir(isWork))
        {
            SendRound();
            State.Emit(new SetTimer(LineTimer.Heartbeat, State.NextHeartbeat));
        }
    }
}
