using System.Text;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Replicas;
using ActorPhysics.Akka.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Groups;

/// <summary>
/// A group as its clients see it: it knows who leads, and has a session with the group, so that a command is applied once however often it must be sent.
/// It decides nothing and holds nothing that could not be lost, so a second one, as a cluster that split makes, does no harm: who may write is the group's
/// own affair.
/// </summary>
internal sealed class GroupActor : UntypedActor
{
    private const int MostPending = 65_536;
    private static readonly TimeSpan Beat = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);

    // A node that says nothing for so long is asked no more, until somebody names it again.
    private static readonly TimeSpan AnswerPatience = TimeSpan.FromSeconds(2);

    // Akka.Remote drops messages to a lost node without notice, so silence from a node that is down or not the leader is not waited out.
    private static readonly TimeSpan SuspectPatience = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LeaderPollInterval = TimeSpan.FromMilliseconds(40);

    private readonly GroupId _group;
    private readonly NodeRoster _roster;
    private readonly GroupSession _session;
    private readonly RequestBatcher _requests;
    private readonly Dictionary<ulong, PendingOperation> _sendings = [];
    private readonly HashSet<PendingOperation> _pending = [];
    private readonly Queue<PendingOperation> _unnumbered = new();
    private ulong _lastSending;
    private (NodeId Node, LeaderEpoch Epoch) _leader;
    private int _nextCandidate;
    private MonotonicTime _nextLeaderPoll;
    private ICancelable? _beat;

    private readonly IActorRef _space;

    /// <param name="space">Takes operations back whose key another group owns; nobody, where only the space itself sends such.</param>
    public GroupActor(GroupId group, NodeRoster roster, IActorRef space)
    {
        (_group, _roster, _space) = (group, roster, space);
        _session = new GroupSession();
        _requests = new RequestBatcher(group, Self);
    }

    public static Props PropsOf(GroupId group, NodeRoster roster, IActorRef space) =>
        Props.Create(() => new GroupActor(group, roster, space)).WithDispatcher(PhysicsDispatcher.Id);

    protected override void PreStart() => _roster.Door.Tell(HearOfLinks.Instance, Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case GroupOperation operation:
                Take(operation, Sender, ActorClock.Read() + operation.Patience);
                break;
            case SpaceOperation operation:
                var routed = new SpaceActor.Routed(operation, Sender, ActorClock.Read() + operation.Operation.Patience);
                Take(operation.Operation, Sender, routed.Deadline, (_space, routed));
                break;
            case SpaceActor.Routed operation:
                Take(operation.Operation.Operation, operation.Asker, operation.Deadline, (Sender, operation));
                break;
            case NodeResponse response:
                Hear(response);
                break;
            case ResponseBatch batch:
                foreach (NodeResponse response in batch.Responses)
                {
                    Hear(response);
                }

                break;
            case RequestBatcher.Flush:
                _requests.Flushed();
                break;
            case LinkNews { IsUp: false } news:
                Lost(news.Node);
                break;
            case Tick:
                _beat = null;
                LookAtTime();
                break;
            default:
                Unhandled(message);
                break;
        }

        Keep();
    }

    protected override void PostStop()
    {
        _beat?.Cancel();
        foreach (PendingOperation pending in _pending)
        {
            Answer(pending, ResponseOutcome.Unavailable, "the group's actor ended");
        }
    }

    private void Take(GroupOperation operation, IActorRef asker, MonotonicTime deadline, (IActorRef, SpaceActor.Routed)? route = null)
    {
        if (_pending.Count >= MostPending)
        {
            asker.Tell(new OperationReply(ResponseOutcome.Overloaded, MayHaveTakenEffect: false) { Detail = $"{_pending.Count} operations wait already" });
            return;
        }

        var pending = new PendingOperation(operation, asker, deadline) { Route = route };
        _pending.Add(pending);
        Place(pending);
    }

    /// <summary>A command waits for a number, a read needs none.</summary>
    private void Place(PendingOperation pending)
    {
        if (!pending.NeedsNumber)
        {
            Send(pending);
            return;
        }

        _unnumbered.Enqueue(pending);
        if (_session.MustOpen)
        {
            Send(_session.Open(Self, pending));
        }
        else
        {
            Number();
        }
    }

    private void Number()
    {
        while (_session.HasRoom && _unnumbered.TryDequeue(out PendingOperation? pending))
        {
            // Who was told meanwhile that his command had no effect must not find it in the history.
            if (_pending.Contains(pending))
            {
                _session.Number(pending);
                Send(pending);
            }
        }
    }

    private void Send(PendingOperation pending)
    {
        NodeId target = Target();
        if (_roster.ActorOf(target) is not { } node)
        {
            Postpone(pending, "nobody is known who holds a replica of the group");
            return;
        }

        if (!_roster.Fits(node, pending.Operation.Payload.Length))
        {
            Answer(pending, ResponseOutcome.TooLarge, _roster.SizeRefusal(pending.Operation.Payload.Length));
            Finish(pending);
            return;
        }

        pending.AskedAt = target;
        pending.AskedSince = ActorClock.Read();
        pending.SendAt = MonotonicTime.Never;
        pending.OpenAttempts++;
        _sendings.Add(++_lastSending, pending);
        pending.Sendings.Add(_lastSending);
        _requests.Add(node, Encode(pending, new RequestId(_lastSending)));
    }

    private byte[] Encode(PendingOperation pending, RequestId id)
    {
        (RequestKind kind, byte[] operation) = pending.Operation switch
        {
            GroupRead read => (RequestKind.Read, ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(new ReadOperation { Query = read.Payload.Span, Level = read.Level })),
            OutboxRead read => (RequestKind.ReadOutbox, read.Payload.ToArray()),
            StrongWrite write => (RequestKind.Command, _session.Encode(pending, write)),
            GroupOrder order => (RequestKind.Command, ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(new CommandView { Kind = order.Kind, Payload = order.Payload.Span })),
            _ => throw new InvalidOperationException($"no request carries {pending.Operation.GetType().Name}"),
        };
        return ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(new ClientRequest
        {
            RequestId = id,
            Group = _group,
            PatienceMs = (uint)Math.Clamp(pending.Deadline.Since(ActorClock.Read()).TotalMilliseconds, 1, uint.MaxValue),
            Kind = kind,
            Operation = operation,
        });
    }

    private void Hear(NodeResponse message)
    {
        if (!ClientResponse.TryRead(message.Response.Span, out ClientResponse response) || !_sendings.Remove(response.RequestId.Value, out PendingOperation? pending))
        {
            // An answer to a sending that somebody else's has overtaken.
            return;
        }

        if (response.Outcome != ResponseOutcome.Unknown)
        {
            pending.OpenAttempts--;
        }

        NodeId responder = _roster.Find(Sender.Path.Address);
        if (!_roster.IsUp(responder))
        {
            _roster.Door.Tell(new SignOfLife(responder), Self);
        }

        Learn(response);
        if (response.RequestId.Value != pending.Sendings[^1] && NeedsAnotherNode(response.Outcome))
        {
            // A later attempt is under way, and this says nothing about the node that it went to.
            return;
        }

        if (ReferenceEquals(pending, _session.Opening))
        {
            HearOfSession(pending, response);
        }
        else if (response.Outcome == ResponseOutcome.Ok && !_roster.Fits(pending.Asker, message.Bytes))
        {
            Finish(pending);
            Answer(pending, ResponseOutcome.ResultTooLarge, _roster.SizeRefusal(message.Bytes));
        }
        else if (response.Outcome == ResponseOutcome.Ok)
        {
            Finish(pending);
            pending.Asker.Tell(OperationReply.Of(response, message.Proof, mayHaveTakenEffect: pending.IsWrite));
        }
        else
        {
            pending.Trouble = $"{pending.AskedAt}: {response.Outcome} {Encoding.UTF8.GetString(response.Detail)}";
            GoOn(pending, response);
        }
    }

    /// <summary>Takes a hint at the leader. One that is known to be out of reach is none: followers go on naming a dead leader until they have another.</summary>
    private void Learn(in ClientResponse response)
    {
        if (response.LeaderNode == default || response.LeaderEpoch < _leader.Epoch)
        {
            return;
        }

        _roster.Learn(response.LeaderNode, $"{response.LeaderNode}", Encoding.UTF8.GetString(response.LeaderAddress));
        if (response.LeaderNode != _leader.Node && _roster.IsWorthAsking(response.LeaderNode))
        {
            _leader = (response.LeaderNode, response.LeaderEpoch);
            MonotonicTime now = ActorClock.Read();
            foreach (PendingOperation waiting in Waiting().Where(waiting => waiting.SendAt != MonotonicTime.Never))
            {
                // Nobody waits out a pause that was made because there was no leader.
                waiting.SendAt = now;
            }
        }
    }

    private void HearOfSession(PendingOperation opening, in ClientResponse response)
    {
        if (response.Outcome == ResponseOutcome.Ok && SessionOpened.TryRead(response.Result, out SessionOpened opened))
        {
            Forget(opening);
            _session.Opened(opened);
            Number();
        }
        else
        {
            opening.Trouble = $"{response.Outcome}";
            GoOn(opening, response);
        }
    }

    /// <summary>The operation was not served: it is sent elsewhere, or later, or is over.</summary>
    private void GoOn(PendingOperation pending, in ClientResponse response)
    {
        switch (response.Outcome)
        {
            case ResponseOutcome.NotLeader when _leader.Node != default && _leader.Node != pending.AskedAt:
                Send(pending);
                break;
            case ResponseOutcome.NoSuchGroup when ++pending.Astray % Math.Max(1, _roster.Nodes.Length) != 0:
                Doubt(pending.AskedAt);
                Send(pending);
                break;
            case var outcome when NeedsAnotherNode(outcome):
                Doubt(pending.AskedAt);
                Postpone(pending, pending.Trouble);
                break;
            case ResponseOutcome.Overloaded or ResponseOutcome.SessionWindowFull or ResponseOutcome.KeyLocked:
                Postpone(pending, pending.Trouble);
                break;
            case ResponseOutcome.WrongShard when pending is { Route: { } route, MayMove: true }:
                route.Space.Tell(new SpaceActor.NotOwned(route.Operation), Self);
                Finish(pending);
                break;
            case ResponseOutcome.BadRequest when response.IsUndecodable:
                Answer(pending, pending.MayHaveTakenEffect ? ResponseOutcome.Unknown : ResponseOutcome.Refused, Encoding.UTF8.GetString(response.Result), response.Result.ToArray());
                Finish(pending);
                break;
            case ResponseOutcome.SessionExpired when !pending.MayHaveTakenEffect:
                // It was never applied, so the next session may number it anew.
                _session.Expire(pending.Session);
                (pending.Sequence, pending.AskedAt, pending.SendAt) = (default, default, MonotonicTime.Never);
                Place(pending);
                break;
            default:
                if (response.Outcome == ResponseOutcome.SessionExpired)
                {
                    _session.Expire(pending.Session);
                }

                Answer(pending, response.Outcome, Encoding.UTF8.GetString(response.Detail.IsEmpty ? response.Result : response.Detail), response.Result.ToArray());
                Finish(pending);
                break;
        }
    }

    private static bool NeedsAnotherNode(ResponseOutcome outcome) =>
        outcome is ResponseOutcome.NotLeader or ResponseOutcome.NoSuchGroup or ResponseOutcome.Unavailable or ResponseOutcome.Unknown or ResponseOutcome.NoLease;

    private TimeSpan PatienceWith(NodeId node) => _roster.IsUp(node) && (_leader.Node == default || _leader.Node == node) ? AnswerPatience : SuspectPatience;

    private void Postpone(PendingOperation pending, string trouble)
    {
        TimeSpan pause = ShortestPause * Math.Pow(2, Math.Min(pending.Postponements++, 10));
        pending.SendAt = ActorClock.Read() + (pause < LongestPause ? pause : LongestPause);
        pending.AskedAt = default;
        pending.Trouble = trouble;
    }

    /// <summary>The connection with a node is gone: what was asked there is asked elsewhere, under its number.</summary>
    private void Lost(NodeId node)
    {
        Doubt(node);
        foreach (PendingOperation pending in Waiting().Where(pending => pending.AskedAt == node).ToArray())
        {
            Postpone(pending, $"the connection with {node} was lost");
        }
    }

    private void LookAtTime()
    {
        MonotonicTime now = ActorClock.Read();
        while (_unnumbered.TryPeek(out PendingOperation? oldest) && !_pending.Contains(oldest))
        {
            _unnumbered.Dequeue();
        }

        // An opening was given up, or the session expired, while commands still wait for a number.
        if (_unnumbered.Count > 0 && _session.MustOpen)
        {
            Send(_session.Open(Self, _unnumbered.MaxBy(waiting => waiting.Deadline)!));
        }

        foreach (PendingOperation pending in Waiting().ToArray())
        {
            if (now >= pending.Deadline)
            {
                GiveUp(pending);
            }
            else if (now >= pending.SendAt)
            {
                Send(pending);
            }
            else if (pending.SendAt != MonotonicTime.Never && now >= _nextLeaderPoll && _leader.Node == default)
            {
                // One operation cuts its back-off short to look for the leader. The answer that names one wakes the others.
                _nextLeaderPoll = now + LeaderPollInterval;
                Send(pending);
            }
            else if (pending.AskedAt != default && now.Since(pending.AskedSince) >= PatienceWith(pending.AskedAt))
            {
                Doubt(pending.AskedAt);
                Postpone(pending, $"{pending.AskedAt} did not answer");
            }
        }
    }

    private void GiveUp(PendingOperation pending)
    {
        if (ReferenceEquals(pending, _session.Opening))
        {
            // Commands that wait for the session have deadlines of their own.
            _session.GiveUp();
            Forget(pending);
            return;
        }

        ResponseOutcome outcome = pending.MayHaveTakenEffect ? ResponseOutcome.Unknown : ResponseOutcome.TimedOut;
        Answer(pending, outcome, $"the deadline passed. {pending.Trouble}");
        Finish(pending);
    }

    private void Answer(PendingOperation pending, ResponseOutcome outcome, string detail, ReadOnlyMemory<byte> result = default) =>
        pending.Asker.Tell(new OperationReply(outcome, pending.MayHaveTakenEffect || (pending.IsWrite && outcome == ResponseOutcome.ResultTooLarge)) { Detail = detail, Result = result });

    private void Finish(PendingOperation pending)
    {
        _pending.Remove(pending);
        Forget(pending);
        _session.Finish(pending);
        Number();
    }

    /// <summary>Late answers to it mean nothing any more.</summary>
    private void Forget(PendingOperation pending)
    {
        foreach (ulong sending in pending.Sendings)
        {
            _sendings.Remove(sending);
        }
    }

    private IEnumerable<PendingOperation> Waiting() => _session.Opening is { } opening ? _pending.Prepend(opening) : _pending;

    private void Doubt(NodeId node)
    {
        if (_leader.Node == node)
        {
            _leader = (default, _leader.Epoch);
        }
    }

    private NodeId Target()
    {
        if (_leader.Node != default)
        {
            return _leader.Node;
        }

        // Any replica knows who leads, or will soon; the one at hand first.
        var nodes = _roster.Nodes;
        for (int tries = 0; tries < nodes.Length; tries++)
        {
            NodeId candidate = nodes[_nextCandidate++ % nodes.Length].Node;
            if (_roster.IsWorthAsking(candidate))
            {
                return candidate;
            }
        }

        return nodes.Length > 0 ? nodes[_nextCandidate % nodes.Length].Node : default;
    }

    /// <summary>Time is looked at only while somebody waits.</summary>
    private void Keep()
    {
        if (_beat is null && (_pending.Count > 0 || _session.Opening is not null))
        {
            _beat = Context.System.Scheduler.ScheduleTellOnceCancelable(Beat, Self, Tick.Instance, ActorRefs.NoSender);
        }
    }

    private sealed class Tick : INoSerializationVerificationNeeded
    {
        public static Tick Instance { get; } = new();
    }
}
