using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Placement;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Streams;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Control;

/// <summary>The shipped config group runs the space; an operator asks it for changes at the planned moments.</summary>
internal sealed class ConfigDriver : ISpaceDriver
{
    private const PlacementReason Reason = PlacementReason.ReplicaBalance;
    private readonly SpaceRun _run;
    private readonly ControlPlan _plan;
    private readonly ConfigBook _book;
    private readonly AssignmentJudge _assignments;
    private readonly SpaceOperator _operator;
    private readonly SeededRandom _random;
    private bool _rests;

    public ConfigDriver(SpaceRun run, ControlPlan plan, SeededRandom random)
    {
        (_run, _plan, _random) = (run, plan, random);
        _book = new ConfigBook(run.Find(SpaceRun.ConfigGroup)!);
        _assignments = new AssignmentJudge(run, _book);
        Losses = new DiskLosses(run, _book);
        _operator = new SpaceOperator(run, _book, random.Fork());
        Mover = new ReplicaMover(run, random.Fork());
    }

    public ConfigState State => _book.State;

    public DiskLosses Losses { get; }

    /// <summary>Moves the config group's own members.</summary>
    public ReplicaMover Mover { get; }

    /// <summary>The node that the operator is about to turn off, and never refills.</summary>
    public NodeId Leaving { get; set; }

    public bool AreAllInSync => _assignments.Unfinished() is null;

    /// <summary>Every group can lose any one node: all its members run, and those of a primary-backup group are in sync.</summary>
    public bool IsSound => AreAllInSync && _assignments.AreSettled && AreAllPresent && _run.Living.All(group =>
        group.Observatory.Book.NewestOnTrunk.Configuration.Members.All(member => _run.Cluster[member.Node].Find(group.Founding.Group)?.Subject is { IsUp: true } subject && subject.Id == member.Replica));

    /// <summary>Whether a handoff is under way in which keys are frozen, or soon will be.</summary>
    public bool HasFrozenKeys => State.Handoffs.Values.Any(handoff => handoff.Stage is HandoffStage.Freezing or HandoffStage.Carrying);

    public IEnumerable<GroupId> GroupsInHandoffs => State.Handoffs.Values.SelectMany(handoff => new[] { handoff.Giver, handoff.Taker });

    public bool IsIdle => _operator.IsIdle && Unfinished() is null;

    public ShardMap? Map => State.Spaces.GetValueOrDefault(_run.SpaceSettings.Name)?.Map;

    public IEnumerable<KeyValuePair<string, int>> Counts => _book.Ends
        .Append(KeyValuePair.Create("Granted", _operator.Granted))
        .Append(KeyValuePair.Create(nameof(ControlWish.MoveConfigMember), Mover.Moved));

    public int HandoffsDone => _book.Ends.GetValueOrDefault("Split") + _book.Ends.GetValueOrDefault("Merge");

    public int ReplicasMoved => _book.Ends.GetValueOrDefault(nameof(ReplaceReplica));

    public string Describe() => Unfinished() ?? $"the operator asks for {_operator.Current}";

    private IEnumerable<NodeRecord> InService => _run.InService.Select(node => State.Nodes.GetValueOrDefault(node.Node)).OfType<NodeRecord>();

    /// <summary>A pause can outlast the healing.</summary>
    private bool AreAllPresent => InService.Count() == _run.InService.Count && !_run.InService.Any(node => node.IsPaused);

    public void PlanAll()
    {
        if (!_plan.IsOfPolicy)
        {
            _run.Events.Plan(default(WorldTime) + TimeSpan.FromMilliseconds(200), CreateSpace);
        }

        Plan(_plan.Changes, from: default);
    }

    public void AskIfIdle(ConfigCommand command)
    {
        if (_operator.IsIdle)
        {
            _operator.Ask(command);
        }
    }

    public bool IsOperatorIdle => _operator.IsIdle;

    public void Plan(IEnumerable<ControlChange> changes, WorldTime from)
    {
        foreach (ControlChange change in changes)
        {
            _run.Events.Plan(from + change.At, () =>
            {
                if (_rests && from == default)
                {
                    return;
                }

                if (change.Wish == ControlWish.MoveConfigMember)
                {
                    // The one free node may be needed for the place of a node that leaves.
                    bool isLeaving = _run.Find(SpaceRun.ConfigGroup)!.Observatory.Book.NewestOnTrunk.Configuration.Members.Any(member => member.Node == Leaving);
                    Mover.Begin(SpaceRun.ConfigGroup, isLeaving ? Leaving : default);
                }
                else if (CommandFor(change) is { } command)
                {
                    _operator.Ask(command);
                }
            });
        }
    }

    public void Rest()
    {
        _rests = true;
        _operator.Rest();
        Refill();
    }

    public bool IsLiving(GroupId group) => group == SpaceRun.ConfigGroup || State.Groups.ContainsKey(group);

    public void Watch()
    {
        _book.CatchUp();
        _assignments.Watch();
    }

    /// <summary>What the operator was told is what was decided.</summary>
    public void Judge() => _operator.Judge();

    /// <summary>The operator insists on its space, which takes nodes that have reported.</summary>
    private void CreateSpace()
    {
        if (Map is null)
        {
            AskIfIdle(new CreateSpace(_run.SpaceSettings));
            _run.After(TimeSpan.FromMilliseconds(300), CreateSpace);
        }
    }

    /// <summary>Where too few nodes are left, nothing can be founded, or repaired: the operator sees that in the end.</summary>
    private void Refill()
    {
        NodeRecord[] nodes = [.. InService.Where(node => node.Node != Leaving)];
        if (nodes.Count(node => !node.Draining) < _run.SpaceSettings.Replicas && nodes.FirstOrDefault(node => node.Draining) is { } drained)
        {
            _operator.Ask(new DrainNode(drained.Node, Drain: false));
        }

        _run.After(TimeSpan.FromSeconds(1), Refill);
    }

    private ConfigCommand? CommandFor(ControlChange change)
    {
        NodeId node = _run.InService[change.Draw % _run.InService.Count].Node;
        if (change.Wish is ControlWish.Drain or ControlWish.Refill)
        {
            return new DrainNode(node, change.Wish == ControlWish.Drain);
        }

        if (change.Wish is ControlWish.CreateOther or ControlWish.DeleteOther)
        {
            return change.Wish == ControlWish.CreateOther ? new CreateSpace(_run.OtherSpace) : new DeleteSpace(_run.OtherSpace.Name);
        }

        if (change.Wish == ControlWish.Cancel)
        {
            // Perhaps of one that is over, or is not begun yet.
            return new CancelHandoff(State.LastHandoff);
        }

        string space = _run.Plan.HasSecondStreamSpace && _random.OneIn(3) ? StreamWorkload.SecondSpace : _run.SpaceSettings.Name;
        if (State.Spaces.GetValueOrDefault(space)?.Map is not { } map)
        {
            return null;
        }

        Shard shard = map.Shards[change.Draw % map.Shards.Length];
        return change.Wish switch
        {
            ControlWish.Split => new SplitShard(space, shard.Id, map.Kind == ShardingKind.Hash && _random.OneIn(2) ? null : PointWithin(shard.Range, map.Kind)),
            ControlWish.Merge => new MergeShards(space, shard.Id),
            _ => MoveOf(change, shard.Group, node) is { } move ? new BeginMove(move, ByOperator: true) : null,
        };
    }

    private PlacementMove? MoveOf(ControlChange change, GroupId group, NodeId to)
    {
        if (!State.Groups.TryGetValue(group, out GroupRecord? record))
        {
            return null;
        }

        ImmutableArray<Member> members = record.Configuration.Members;
        NodeId from = members[_random.Below(members.Length)].Node;
        return change.Wish switch
        {
            ControlWish.Grow => members.Length < 4 ? new AddReplica(group, to, MemberRole.Voter, Reason) : null,
            ControlWish.Shrink => members.Length > _run.Plan.Replicas ? new RemoveReplica(group, from, Reason) : null,
            ControlWish.Transfer => new TransferLeader(group, from, members[_random.Below(members.Length)].Node, Reason),
            _ => new ReplaceReplica(group, from, to, Reason),
        };
    }

    private KeyPoint PointWithin(KeyRange range, ShardingKind kind)
    {
        KeyPoint[] points = [.. KeyValueWorkload.Sharded.Keys.Select(key => KeyPoint.Of(kind, SpaceKey.OfText(key))).Where(point => range.Contains(point))];
        return points.Length == 0 ? KeyPoint.Of(kind, SpaceKey.OfText("k5")) : points[_random.Below(points.Length)];
    }

    /// <summary>What is still to be done of what was decided, for people; null when there is nothing.</summary>
    private string? Unfinished()
    {
        ConfigState state = State;
        return !state.Spaces.TryGetValue(_run.SpaceSettings.Name, out SpaceRecord? space) || space.Stage != SpaceStage.Serving ? $"the space is {space?.Stage.ToString() ?? "missing"}"
            : _run.SpacesOfPolicy.FirstOrDefault(each => !state.Spaces.ContainsKey(each.Name) && state.CausalSpaces.Values.All(causal => causal.Name != each.Name)) is { } missing ? $"'{missing.Name}' is missing"
            : state.Spaces.Values.FirstOrDefault(other => other.Stage != SpaceStage.Serving) is { } other ? $"'{other.Description.Name}' is {other.Stage}"
            : state.Handoffs.Values.FirstOrDefault() is { } handoff ? $"{handoff.Id} from {handoff.Giver} to {handoff.Taker} is {handoff.Stage}"
            : state.InMotion.Count > 0 ? string.Join(", ", state.InMotion.Select(group => $"{group} {state.Groups[group].Stage} {state.Groups[group].Move}"))
            : InService.Count() < _run.InService.Count ? $"only {state.Nodes.Count} nodes are registered"
            : InService.FirstOrDefault(node => node.AbsentSince is not null) is { } absent ? $"{absent.Node} is taken for absent"
            : Undrained(state) is { } drain ? drain
            : _assignments.Unfinished() is { } outOfSync ? outOfSync
            : Mover.Describe() is { } move ? move
            : Leftover() is { } leftover ? $"{leftover.Subject.Id} of {leftover.Group.Founding.Group}, which is over, lives on {leftover.Node.Node}"
            : null;
    }

    /// <summary>A node that is to be emptied and holds something although there are others that could.</summary>
    private string? Undrained(ConfigState state)
    {
        int takers = InService.Count(node => node.TakesReplicas);
        if (!_plan.Policy.Plans || takers < _run.SpaceSettings.Replicas)
        {
            return null;
        }

        foreach (GroupRecord group in state.Groups.Values)
        {
            if (group.Configuration.Members.FirstOrDefault(member => state.Nodes[member.Node].Draining) is { Node.Value: > 0 } member)
            {
                return $"{member.Node} is drained and holds {member.Replica} of {group.Group}";
            }
        }

        return null;
    }

    private SimulatedReplica? Leftover() => _run.InService.SelectMany(node => node.Replicas)
        .FirstOrDefault(replica => replica.Actor is { Role: not LineRole.Retired } && !IsLiving(replica.Group.Founding.Group));
}
