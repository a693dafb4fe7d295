using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Scrubbing;

/// <summary>
/// Has erased data leave this node's files by a deadline, in rounds that all erasures share. It stores nothing, so each run of the node begins with
/// a round. Used on the loop. See docs/design/erasure.md.
/// </summary>
internal sealed class Scrubber(NodeCore node) : ITimerTarget
{
    // A replica may get old files from its leader just before the leader's round, and just after its own. That takes two intervals.
    private const int RoundsPerDeadline = 3;
    private const int MaxOrders = 64;

    private static readonly TimeSpan IdlePause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(10);

    // A node that has just started has other work.
    private static readonly TimeSpan WarmUp = TimeSpan.FromMinutes(10);

    private readonly Dictionary<GroupId, object?> _clean = [];
    private readonly List<(ulong Id, MonotonicTime At)> _orders = [];
    private readonly List<(ulong Id, Task<ArchiveFindings> Work)> _inspections = [];
    private readonly MonotonicTime _started = node.Loop.Now;
    private readonly LogTime _startedAt = node.Clock.WallTime;
    private TimerHandle _timer = TimerHandle.None;
    private MonotonicTime _askedPeers = node.Loop.Now;
    private MonotonicTime _progressed;

    // Null until the node knows of an erasure anywhere in the cluster.
    private MonotonicTime? _knowsSince;
    private MonotonicTime? _due;
    private ScrubRound? _round;
    private (MonotonicTime Began, LogTime BeganAt)? _lastWhole;
    private List<string> _obstacles = [];

    public IEnumerable<NodeProblem> Problems =>
        _knowsSince is { } since && node.Loop.Now.Since(MonotonicTime.Max(since, _lastWhole?.Began ?? since)) > Deadline && _obstacles.Count > 0
            ? [new NodeProblem($"{node.Id} may keep erased data past entities.erasure-deadline: {_obstacles[0]}", BlocksReadiness: false)]
            : [];

    private TimeSpan Deadline => node.Options.Entities.ErasureDeadline;

    private TimeSpan Interval => Deadline / RoundsPerDeadline;

    private TimeSpan Delay => WarmUp < Interval / 2 ? WarmUp : Interval / 2;

    // Damaged files can hold what was erased two intervals before the repair, which leaves less than one.
    private TimeSpan KeepsDamagedFor => Deadline / 4;

    private IEnumerable<ReplicaActor> Shards =>
        node.Replicas.Actors.Where(replica => replica is { Role: not LineRole.Retired, KeepsState: true, Engine.State.Machine: IErasingMachine });

    private bool HasOpenOrder => _orders is [.., var last] && (_lastWhole is not { } whole || whole.Began <= last.At);

    public static void Answer(NodeCore node, AdminRequests.PendingReply reply, in ClientRequest request)
    {
        if (GeneratedMessages.TryParse(ScrubRequest.Parser, request.Operation, out ScrubRequest? asked))
        {
            node.Loops?.Pause();
            ScrubReport report = asked switch
            {
                { Search: { } position } => new() { Untraced = node.Scrubber.FindUntraced(position) },
                { Inspection: not 0 } => new() { Inspection = node.Scrubber.InspectArchive(asked.Inspection, new LogTime(asked.RemovedAt)) },
                _ => node.Scrubber.Report(asked.Order),
            };
            reply.Answer(report.ToByteArray());
        }
        else
        {
            reply.AnswerMalformed();
        }
    }

    public void Start()
    {
        if (node.Options.Spaces.Any(space => space.Machine == EntityEnvelope.Name) || node.Origins.All.Any(ScrubRound.HoldsEntities))
        {
            WakeIn(IdlePause);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        _timer = TimerHandle.None;
        if (node.IsStopping)
        {
            return;
        }

        node.Loops?.Pause();
        if (_knowsSince is null)
        {
            LookForErasures();
        }

        if (_round is null && node.Loop.Now >= _due)
        {
            _round = new ScrubRound(node, _clean, patience: Interval);
            _due = _knowsSince is null ? null : node.Loop.Now + Interval;
            _progressed = node.Loop.Now;
        }

        WakeIn(_round is null ? IdlePause : Advance(_round));
    }

    /// <summary>Returns the pause until the next look. It grows while nothing changes, since each look may add an entry or a snapshot.</summary>
    private TimeSpan Advance(ScrubRound round)
    {
        if (round.Advance(HasOpenOrder ? TimeSpan.Zero : KeepsDamagedFor))
        {
            _round = null;
            _lastWhole = round.HasLeftReplicas ? _lastWhole : (round.Began, round.BeganAt);
            _due = round.HasLeftReplicas ? node.Loop.Now : _due;
        }

        if (!round.Obstacles.SequenceEqual(_obstacles, StringComparer.Ordinal))
        {
            _obstacles = round.Obstacles;
            _progressed = node.Loop.Now;
        }

        return TimeSpan.FromTicks(Math.Clamp(node.Loop.Now.Since(_progressed).Ticks / 8, MinPause.Ticks, MaxPause.Ticks));
    }

    private void WakeIn(TimeSpan pause)
    {
        if (!_timer.IsNone)
        {
            node.Loop.CancelTimer(_timer);
        }

        _timer = node.Loop.SetTimer(node.Loop.Now + pause, this, tag: 0);
    }

    /// <summary>The erasure may be in a shard of which this node is a witness, or which has left it. So it also asks the others.</summary>
    private void LookForErasures()
    {
        LogTime removedAt = ReadShards().Select(shard => shard.Status.RemovedAt).DefaultIfEmpty().Max();
        if (removedAt != default)
        {
            OnErasureKnown(removedAt > _startedAt ? node.Loop.Now : _started + Delay);
        }
        else if (node.Loop.Now.Since(_askedPeers) >= Delay)
        {
            _askedPeers = node.Loop.Now;
            foreach (NodeId peer in node.Directory.Others)
            {
                node.Requests.Ask(peer, default, RequestKind.Scrub, [], MaxPause, OnPeerAnswered);
            }
        }
    }

    private void OnPeerAnswered(PeerAnswer answer)
    {
        if (answer.IsDone && GeneratedMessages.TryParse(ScrubReport.Parser, answer.Result.Span, out ScrubReport? report) && report.KnowsErasure)
        {
            OnErasureKnown(node.Loop.Now);
        }
    }

    private void OnErasureKnown(MonotonicTime firstRound)
    {
        _knowsSince ??= node.Loop.Now;
        _due ??= firstRound;
    }

    private IEnumerable<(bool Leads, ErasureStatus Status)> ReadShards() =>
        from replica in Shards
        select (replica.Role == LineRole.Leader, replica.ReadState(static state => ((IErasingMachine)state.Machine).Erasures));

    /// <summary>A large archive takes longer to list than a request may wait, so the caller asks again.</summary>
    private ArchiveFindings InspectArchive(ulong id, LogTime removedAt)
    {
        if (_inspections.Find(each => each.Id == id).Work is not { } work)
        {
            work = Task.Run(() => ArchiveInspection.RunAsync(node.Options.Archive, removedAt), CancellationToken.None);
            _inspections.RemoveRange(0, _inspections.Count / MaxOrders);
            _inspections.Add((id, work));
        }

        return work.IsCompleted ? work.Result : new ArchiveFindings { IsRunning = true };
    }

    private UntracedPage FindUntraced(SearchPosition position)
    {
        if (Shards.Where(replica => replica.Group.Value >= position.Group).MinBy(replica => replica.Group.Value) is not { } shard)
        {
            return new UntracedPage();
        }

        ByteString from = shard.Group.Value == position.Group ? position.From : ByteString.Empty;

        // A store that has failed is an obstacle of the round.
        UntracedPage page = shard.ReadState(state => ((IErasingMachine)state.Machine).FindUntraced(from)) ?? new UntracedPage();
        page.Next = page.Next is { } rest ? new(rest) { Group = shard.Group.Value } : new() { Group = shard.Group.Value + 1 };
        return page;
    }

    /// <summary>Returns when the order first came.</summary>
    private MonotonicTime Accept(ulong order)
    {
        if (!_orders.Exists(each => each.Id == order))
        {
            _orders.RemoveRange(0, _orders.Count / MaxOrders);
            _orders.Add((order, node.Loop.Now));
            _due = node.Loop.Now;
            _progressed = node.Loop.Now;
            WakeIn(MinPause);
        }

        return _orders.Find(each => each.Id == order).At;
    }

    private ScrubReport Report(ulong order)
    {
        bool isDone = order != 0 && Accept(order) < _lastWhole?.Began;
        (bool Leads, ErasureStatus Status)[] shards = [.. ReadShards()];
        ulong now = node.Clock.WallTime.UnixMilliseconds;
        return new ScrubReport
        {
            KnowsErasure = _knowsSince is not null,
            IsDone = isDone,
            CleanAsOf = _lastWhole?.BeganAt.UnixMilliseconds ?? 0,
            NextRound = _round is null && _due is { } due ? now + (ulong)Math.Max(0, due.Since(node.Loop.Now).TotalMilliseconds) : 0,
            Obstacle = _obstacles.FirstOrDefault(""),
            UsesDatabase = node.Ports is { ScrubJournal: null, Replicas.IsVolatile: false },
            Pending = shards.Where(shard => shard.Leads).Sum(shard => shard.Status.Pending),
            RemovedAt = shards.Select(shard => shard.Status.RemovedAt.UnixMilliseconds).DefaultIfEmpty().Max(),
            Archive = node.Archive?.Reach,
        };
    }
}
