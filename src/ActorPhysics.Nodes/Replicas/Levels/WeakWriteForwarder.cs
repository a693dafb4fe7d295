using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Levels;

/// <summary>
/// Sends a node's weak writes for one group to the leader, one at a time and in order. It is a client with a session of its own, so each applies at most once.
/// </summary>
/// <param name="members">Where to look for the leader if this node's replica leaves.</param>
internal sealed class WeakWriteForwarder(LevelHost host, GroupConfiguration members, Action<HeldWrite, WeakWriteFate, string> finish)
{
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxHold = TimeSpan.FromMinutes(10);

    private readonly Queue<HeldWrite> _queue = new();
    private GroupConfiguration _members = members;
    private SessionId _session;
    private ulong _nonce;
    private ulong _completed;
    private NodeId _hint;

    // An attempt at the first write got no answer. That write must keep its session and sequence, and can no longer be called dropped.
    private bool _isInDoubt;

    /// <summary>Writes that are staged or queued.</summary>
    public int Held { get; set; }

    public void Add(HeldWrite write)
    {
        _queue.Enqueue(write);
        if (_queue.Count == 1)
        {
            Send();
        }
    }

    private void Send()
    {
        while (_queue.TryPeek(out HeldWrite? oldest) && host.Loop.Now.Since(oldest.Accepted) > MaxHold)
        {
            GiveUp($"no leader took it within {MaxHold.Minutes} minutes");
        }

        if (!_queue.TryPeek(out HeldWrite? write))
        {
            return;
        }

        _nonce = _nonce == 0 ? host.Random.NextBits() | 1 : _nonce;
        CommandView command = _session == default
            ? new CommandView { Kind = CommandKind.OpenSession, Session = new SessionId(_nonce) }
            : new CommandView { Session = _session, Sequence = new CommandSequence(_completed + 1), CompletedThrough = new CommandSequence(_completed), Payload = write.Command };
        NodeId target = Target();
        host.Requests.Ask(target, _members.Group, RequestKind.Command, ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(command), AttemptTimeout, answer =>
        {
            bool isFirstHint = _hint == default && answer.Leader.Node != default;
            _hint = answer.IsDone ? target : answer.Leader.Node;
            if ((_session == default ? TryOpen(answer) : TrySettle(write, answer)) || isFirstHint)
            {
                Send();
            }
            else
            {
                host.After(RetryPause, Send);
            }
        });
    }

    private NodeId Target()
    {
        if (host.Find(_members.Group) is { Role: not LineRole.Retired } replica)
        {
            // Without a hint the own replica is asked. It names the leader, and wakes a quiescent group whose leader has died.
            _members = replica.Configurations.Newest;
            return _hint != default ? _hint : host.Node;
        }

        return _hint != default ? _hint : _members.Members[(int)(host.Random.NextBits() % (ulong)_members.Members.Length)].Node;
    }

    private bool TryOpen(PeerAnswer answer)
    {
        if (answer.IsDone && SessionOpened.TryRead(answer.Result.Span, out SessionOpened opened))
        {
            (_session, _nonce, _completed) = (opened.Session, 0, 0);
        }
        else if (answer.Outcome is ResponseOutcome.BadRequest or ResponseOutcome.Refused)
        {
            GiveUp(ReasonOf(answer));
            return true;
        }

        return _session != default;
    }

    /// <returns>False if the write is to be sent again after a pause.</returns>
    private bool TrySettle(HeldWrite write, PeerAnswer answer)
    {
        switch (answer.Outcome)
        {
            case ResponseOutcome.Ok or ResponseOutcome.ResultTooLarge:
                (write.AppliedAt, write.Frontier, write.Proof) = (answer.Coordinate, answer.Frontier, answer.Proof.ToArray());
                End(WeakWriteFate.Applied, "");
                return true;
            case ResponseOutcome.Refused:
                End(WeakWriteFate.Dropped, ReasonOf(answer));
                return true;
            case ResponseOutcome.WrongShard:
                GiveUp("its key moved to another group first");
                return true;
            case ResponseOutcome.BadRequest or ResponseOutcome.TooLarge or ResponseOutcome.NotAuthorized:
                GiveUp(ReasonOf(answer));
                return true;
            case ResponseOutcome.SessionExpired:
                _session = default;
                if (_isInDoubt)
                {
                    GiveUp("the session under which it was sent has expired");
                }

                return true;
            default:
                _isInDoubt |= answer.Outcome == ResponseOutcome.Unknown;
                return false;
        }
    }

    private static string ReasonOf(PeerAnswer answer) => answer.Detail.Length > 0 ? answer.Detail : Encoding.UTF8.GetString(answer.Result.Span);

    private void GiveUp(string reason) => End(_isInDoubt ? WeakWriteFate.Unknown : WeakWriteFate.Dropped, reason);

    private void End(WeakWriteFate fate, string detail)
    {
        (_completed, _isInDoubt) = (_completed + 1, false);
        finish(_queue.Dequeue(), fate, detail);
    }
}
