using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Outbox;

/// <summary>What the outbox actor lives on.</summary>
/// <param name="Self">The node that it lives on.</param>
/// <param name="Requests">The way through the own door to the group.</param>
/// <param name="Carrier">Brings effects to the outside world.</param>
internal sealed record OutboxHost(NodeId Self, INodeRequests Requests, IEffectCarrier Carrier)
{
    internal IFailureLog? Failures { get; init; }
}

/// <summary>
/// The shell of <see cref="OutboxDispatcher"/>: it lives beside a replica whose group has effects, delivers while that replica leads and has applied an entry of
/// its own epoch, and tells the group how they ended by commands of its log. Used on the loop only.
/// </summary>
internal sealed class OutboxActor : Actor<OutboxMail>, ITimerTarget
{
    private static readonly TimeSpan OrderPatience = TimeSpan.FromSeconds(5);

    private readonly ReplicaActor _replica;
    private readonly OutboxHost _host;
    private readonly OutboxDispatcher _dispatcher;
    private readonly List<DispatchEffect> _effects = [];
    private OutboxState _seen = OutboxState.Empty;
    private LeaderEpoch _office;
    private TimerHandle _timer;
    private bool _movePosted;

    /// <param name="randomSeed">For pauses that differ between groups.</param>
    public OutboxActor(ActorSettings settings, ReplicaActor replica, OutboxPolicy policy, OutboxHost host, ulong randomSeed)
        : this(settings, replica, DestinationPolicies.Uniform(policy), host, randomSeed)
    {
    }

    internal OutboxActor(ActorSettings settings, ReplicaActor replica, DestinationPolicies policies, OutboxHost host, ulong randomSeed)
        : base(settings)
    {
        ArgumentNullException.ThrowIfNull(replica);
        ArgumentNullException.ThrowIfNull(host);
        _replica = replica;
        _host = host;
        _dispatcher = new OutboxDispatcher(policies, randomSeed);
    }

    /// <summary>The replica applied something, or its role changed. Called on the loop.</summary>
    public void ReplicaMoved()
    {
        if (!_movePosted)
        {
            _movePosted = true;
            Signal(OutboxMovedMail.Instance);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        _timer = default;
        Signal(DeliveryTimeMail.Instance);
    }

    protected override void Receive(OutboxMail message)
    {
        if (_replica.IsStopped)
        {
            // Nobody takes in any more what it would go on telling.
            Stop();
            return;
        }

        // Whatever wakes it: an effect that has left with its key since the last message must not be begun.
        FollowReplica();
        ReportFailures(message);
        switch (message)
        {
            case OutboxMovedMail:
                _movePosted = false;
                break;
            case CarriedMail carried when carried.Office == _office:
                _dispatcher.Step(new DeliveryEnded(Loop.Now, carried.Owed.Number, carried.Result), _effects);
                break;
            case ToldMail told when told.Office == _office:
                _dispatcher.Step(new EndsTold(Loop.Now, _replica.Outbox, told.IsDone), _effects);
                break;
            case CarriedMail or ToldMail:
                // Of a former office: whatever became of it, the state says what is left to do.
                break;
            case DeliveryTimeMail:
                _dispatcher.Step(new DeliveryTimeCame(Loop.Now), _effects);
                break;
            default:
                throw new InvariantViolationException("ClosedInputs", $"no handler for {message.GetType().Name}");
        }
    }

    protected override void EndOfBatch()
    {
        for (int i = 0; i < _effects.Count; i++)
        {
            Interpret(_effects[i]);
        }

        _effects.Clear();
    }

    protected override void OnStopped(Exception? fault)
    {
        Loop.CancelTimer(_timer);
        _timer = default;
    }

    /// <summary>
    /// Whoever leads may deliver only what he knows to be on the trunk, and only after his epoch has committed something: else the former leader's last
    /// entries, and the ends that they told, might be missing here.
    /// </summary>
    private bool MayDeliver() =>
        _replica.Role == LineRole.Leader && _replica.Progress.Applied.LeaderEpoch == _replica.Epoch;

    private void FollowReplica()
    {
        bool may = MayDeliver();
        OutboxState state = _replica.Outbox;
        if (may && (!_dispatcher.IsInOffice || _office != _replica.Epoch))
        {
            _office = _replica.Epoch;
            _dispatcher.Step(new DeliveryTaken(Loop.Now, state), _effects);
        }
        else if (!may && _dispatcher.IsInOffice)
        {
            _office = LeaderEpoch.None;
            _dispatcher.Step(new DeliveryLost(Loop.Now), _effects);
        }
        else if (may && !ReferenceEquals(state, _seen))
        {
            _dispatcher.Step(new OutboxChanged(Loop.Now, state), _effects);
        }

        _seen = state;
    }

    private void ReportFailures(OutboxMail message)
    {
        // The node's carrier reports the attempts that go to other systems.
        if (message is CarriedMail { Result: var result, Owed.Effect: { Destination: OwedQueues.Messages } effect }
            && result.Outcome != DeliveryOutcome.Delivered)
        {
            _host.Failures?.ReportDelivery(
                OwedQueues.Of(effect), result.Outcome.ToString(), $"{effect.Id}: {result.Reason}", result.Fault);
        }

        foreach (EffectId id in message is ToldMail told ? told.GivenUp : [])
        {
            // A group with too many dead letters takes no more.
            if (_replica.Outbox.Dead.TryGetValue(id, out DeadEffect? dead))
            {
                _host.Failures?.ReportGivenUp(
                    OwedQueues.Of(dead.Effect), $"{id} after {dead.Attempts} attempt(s)", dead.Reason);
            }
        }
    }

    private void Interpret(DispatchEffect effect)
    {
        switch (effect)
        {
            case BeginDelivery begin:
                LeaderEpoch office = _office;
                _host.Carrier.Carry(Prepare(begin), result => Signal(new CarriedMail(office, begin.Owed, result)));
                break;
            case TellEnds tell:
                Tell(tell.Order);
                break;
            case WakeForDelivery wake:
                Loop.CancelTimer(_timer);
                _timer = Loop.SetTimer(wake.Due, this, 0);
                break;
            default:
                throw new InvariantViolationException("ClosedEffects", $"no interpretation for {effect.GetType().Name}");
        }
    }

    private EffectDelivery Prepare(BeginDelivery begin) =>
        Deliveries.Certify(_replica, begin.Owed.Effect, begin.Attempt, begin.Owed.Owed, _replica.Outbox.Runs);

    private void Tell(OutboxOrder order)
    {
        if (_replica.Engine.Results is not null)
        {
            // The state that the dispatcher last saw, in which these numbers are the ones that it means.
            order = order with { Ended = [.. order.Ended.Select(end => end with { Id = _seen.Pending.GetValueOrDefault(end.Number)?.Effect.Id })] };
        }

        var wrapped = new CommandView { Kind = CommandKind.Outbox, Payload = OutboxCodec.Encode(order) };
        byte[] operation = ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(wrapped);
        LeaderEpoch office = _office;
        EffectId[] givenUp =
        [
            .. order.Ended.Where(end => !end.IsDelivered && _seen.Pending.ContainsKey(end.Number)).Select(end => _seen.Pending[end.Number].Effect.Id),
        ];
        _host.Requests.Ask(
            _host.Self, _replica.Group, RequestKind.Command, operation, OrderPatience,
            answer => Signal(new ToldMail(office, answer.IsDone, givenUp)));
    }
}
