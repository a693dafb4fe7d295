using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Spaces;

/// <summary>Answered with <see cref="ShardMapRead"/> as soon as there is a map.</summary>
/// <param name="IsFresh">Whether it must be read from now on; otherwise the one that is known will do.</param>
internal sealed record AskShardMap(bool IsFresh, TimeSpan Patience) : INoSerializationVerificationNeeded;

/// <summary>The shard map of a space.</summary>
internal sealed record ShardMapRead(ShardMap Map) : INoSerializationVerificationNeeded;

/// <summary>Something for the actor of a space, by way of the node's.</summary>
internal sealed record ToSpace(ShardMapView View, object Message) : INoSerializationVerificationNeeded;

/// <summary>Something for the actor of a group, by way of the node's.</summary>
internal sealed record ToGroup(GroupId Group, object Message) : INoSerializationVerificationNeeded;

/// <summary>
/// The way into a space from this node: it reads the shard map from the config group and hands each operation to the actor of the group that owns its key. A
/// group that does not own the key says so and has done nothing; then a newer map is read and the operation goes on from there.
/// </summary>
internal sealed class SpaceActor(ShardMapView view, GroupId configGroup, IActorRef node) : UntypedActor, IWithTimers
{
    private const int MaxParked = 65_536;
    private static readonly TimeSpan ReadPatience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    // Who waits for a map, and the number of the first reading that will do.
    private readonly List<(IActorRef Asker, long Reading, MonotonicTime Deadline)> _waitingForMap = [];
    private readonly List<Routed> _parked = [];
    private long _reading;
    private bool _isReading;

    // Why the last reading brought no map.
    private string _trouble = "";

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props PropsOf(ShardMapView view, GroupId configGroup, IActorRef node) =>
        Props.Create(() => new SpaceActor(view, configGroup, node)).WithDispatcher(PhysicsDispatcher.Id);

    /// <summary>An operation on its way, and who asked for it.</summary>
    internal sealed record Routed(SpaceOperation Operation, IActorRef Asker, MonotonicTime Deadline) : INoSerializationVerificationNeeded;

    /// <summary>A group does not own the key of this operation, which had no effect.</summary>
    internal sealed record NotOwned(Routed Operation) : INoSerializationVerificationNeeded;

    private sealed class ReadAgain : INoSerializationVerificationNeeded
    {
        public static ReadAgain Instance { get; } = new();
    }

    private sealed class CheckDeadlines : INoSerializationVerificationNeeded
    {
        public static CheckDeadlines Instance { get; } = new();
    }

    protected override void PreStart() => Read();

    protected override void PostStop()
    {
        _parked.ForEach(routed => Refuse(routed, ResponseOutcome.Unavailable, "the space's actor ended"));
        base.PostStop();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case SpaceOperation operation:
                Route(new Routed(operation, Sender, ActorClock.Read() + operation.Operation.Patience));
                break;
            case NotOwned { Operation: var refused }:
                // The map may name the owner of tomorrow: it is read again after a pause.
                _parked.Add(refused);
                Schedule(ReadAgain.Instance);
                break;
            case OperationReply answer:
                Take(answer);
                break;
            case CheckDeadlines:
                DropExpired();
                break;
            case ReadAgain:
                Read();
                break;
            case AskShardMap { IsFresh: false } when view.Map is { } known:
                Sender.Tell(new ShardMapRead(known));
                break;
            case AskShardMap ask:
                _waitingForMap.Add((Sender, ask.IsFresh ? _reading + 1 : 0, ask.Patience < TimeSpan.Zero ? MonotonicTime.Never : ActorClock.Read() + ask.Patience));
                Read();
                break;
            default:
                Unhandled(message);
                break;
        }

        if (IsAwaited)
        {
            Schedule(CheckDeadlines.Instance);
        }
    }

    private bool IsAwaited => _parked.Count > 0 || _waitingForMap.Count > 0;

    private static void Refuse(Routed routed, ResponseOutcome outcome, string detail) =>
        routed.Asker.Tell(new OperationReply(outcome, MayHaveTakenEffect: false) { Detail = detail });

    private void TimeOut(Routed routed) => Refuse(routed, ResponseOutcome.TimedOut, $"the deadline passed before a group of '{view.Space}' took it{_trouble}");

    // A running timer is left alone, or steady traffic would put it off for ever.
    private void Schedule(object message)
    {
        if (!Timers.IsTimerActive(message))
        {
            Timers.StartSingleTimer(message, message, Pause);
        }
    }

    private void DropExpired()
    {
        MonotonicTime now = ActorClock.Read();
        _parked.FindAll(routed => routed.Deadline <= now).ForEach(TimeOut);
        _parked.RemoveAll(routed => routed.Deadline <= now);
        _waitingForMap.RemoveAll(waiting => waiting.Deadline <= now);
    }

    private void Route(Routed routed)
    {
        TimeSpan left = routed.Deadline.Since(ActorClock.Read());
        if (left <= TimeSpan.Zero)
        {
            TimeOut(routed);
        }
        else if (view.Find(routed.Operation.Key) is { } group)
        {
            node.Tell(new ToGroup(group, routed), Self);
        }
        else if (_parked.Count >= MaxParked)
        {
            Refuse(routed, ResponseOutcome.Overloaded, $"{_parked.Count} operations wait for the shard map of '{view.Space}' already{_trouble}");
        }
        else
        {
            _parked.Add(routed);
            Read();
        }
    }

    private void Read()
    {
        if (!_isReading)
        {
            _isReading = true;
            _reading++;
            byte[] question = ConfigCodec.Encode((ConfigQuery)new AskSpace(view.Space, view.Map?.Version ?? default));
            node.Tell(new ToGroup(configGroup, new GroupRead(question, ReadPatience)), Self);
        }
    }

    /// <returns>Whether the config group spoke of the space; it sends no map that is known already.</returns>
    private bool Take(ConfigAnswer told)
    {
        if (told is SpaceAnswer { Map: { } map })
        {
            view.Take(map);
        }

        return told is SpaceAnswer;
    }

    private void Take(OperationReply answer)
    {
        _isReading = false;
        bool isRead = answer.IsDone && ConfigCodec.TryRead(answer.Result.Span, out ConfigAnswer? told, out _) && Take(told);
        _trouble = view.Map is not null ? "" : answer.IsDone ? ": there is no such space" : $": the config group does not answer ({answer.Detail})";
        if (view.Map is not { } known)
        {
            // The space may be about to be founded.
            if (IsAwaited)
            {
                Schedule(ReadAgain.Instance);
            }

            return;
        }

        foreach ((IActorRef asker, _, _) in _waitingForMap.Where(waiting => isRead && waiting.Reading <= _reading))
        {
            asker.Tell(new ShardMapRead(known));
        }

        _waitingForMap.RemoveAll(waiting => isRead && waiting.Reading <= _reading);
        if (_waitingForMap.Count > 0)
        {
            Schedule(ReadAgain.Instance);
        }

        Routed[] parked = [.. _parked];
        _parked.Clear();
        foreach (Routed routed in parked)
        {
            Route(routed);
        }
    }
}
