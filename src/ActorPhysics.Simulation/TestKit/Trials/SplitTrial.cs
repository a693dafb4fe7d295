using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Serialization.Snapshots;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;
using static ActorPhysics.Simulation.TestKit.Trials.TrialFailedException;

namespace ActorPhysics.Simulation.TestKit.Trials;

/// <summary>Splits and merges a space between the commands. Its shards must behave as the reference, which is never split.</summary>
internal sealed class SplitTrial(StateMachineDefinition machine, Script script, ImmutableArray<ScriptStep> steps, ShardingKind kind)
{
    private const int MostShards = 3;

    private readonly SeededRandom _random = SeededRandom.For(script.Seed, 35 + (ulong)kind);
    private readonly TrialSpace _space = new(kind);
    private readonly BareMachine _reference = new(machine);
    private readonly List<(ScriptStep Step, KeyPoint Point)> _applied = [];

    // In the order of their ranges.
    private readonly List<LoneReplica> _shards = [];
    private string _when = "In one shard";

    public void Run()
    {
        _shards.Add(_space.NewShard(machine, KeyRange.All));
        foreach (ScriptStep step in steps)
        {
            if (_space.PointOf(_shards[0], step.Command) is not { } point)
            {
                continue;
            }

            LoneReplica owner = OwnerOf(point);
            TrialOutcome expected = _reference.Apply(owner.Prepare(step), step.Payload);
            RequireSame(Guard($"{_when}, {step} halts the replica", TrialSpace.Advice, () => owner.Apply(step)), expected, _when, step, TrialSpace.Advice);
            _applied.Add((step, point));
            if (_random.OneIn(12))
            {
                Reshard(_shards.Count == 1 || (_shards.Count < MostShards && _random.OneIn(2)));
            }
        }

        if (_applied.Count > 0)
        {
            Reshard(splits: true);
        }

        while (_shards.Count > 1)
        {
            Reshard(splits: false);
        }
    }

    private LoneReplica OwnerOf(KeyPoint point) => _shards.First(shard => shard.Owned.Contains(point));

    private void Reshard(bool splits)
    {
        if (splits)
        {
            Split();
        }
        else
        {
            Merge();
        }

        foreach (DrawnOperation query in script.Queries)
        {
            // A query without a key goes to every shard, and only its caller knows how to combine their answers.
            LoneReplica? asked = _space.PointOf(_shards[0], query) is { } point ? OwnerOf(point) : _shards.Count == 1 ? _shards[0] : null;
            if (asked?.Bare.Ask(query) is { } answer && _reference.Ask(query) is var expected && !answer.IsSameInAnyOrder(expected))
            {
                throw Differs(answer, expected, _when, query.Operation, TrialSpace.Advice);
            }
        }

        _shards.ForEach(RequireOnlyOwnKeys);
    }

    private void Split()
    {
        KeyPoint key = _random.Pick(_applied).Point;
        LoneReplica giver = OwnerOf(key);
        KeyRange range = giver.Owned;
        KeyPoint? middle = Guard($"MiddleKey threw on {range}", "Return null where a range cannot be split.", () => giver.State.Middle);
        if (middle is { } outside && !range.Contains(outside))
        {
            throw new TrialFailedException($"MiddleKey returns {outside} for the range {range}. Return a key of the range, or null.");
        }

        KeyPoint point = middle is not null && _random.OneIn(2) ? middle.Value : key;
        if (KeyRange.TryCreate(range.From, point) is { } lower && KeyRange.TryCreate(point, range.To) is { } upper)
        {
            bool movesUpper = _random.OneIn(2);
            LoneReplica taker = _space.NewShard(machine, range: null);
            _space.Move(movesUpper ? upper : lower, giver, taker, _applied[^1].Step.Time);
            _shards.Insert(_shards.IndexOf(giver) + (movesUpper ? 1 : 0), taker);
            _when = $"After a split at {point} in a space with {kind} sharding";
        }
    }

    private void Merge()
    {
        int left = _random.Below(_shards.Count - 1);
        (LoneReplica giver, LoneReplica taker) = _random.OneIn(2) ? (_shards[left], _shards[left + 1]) : (_shards[left + 1], _shards[left]);
        _when = $"After a merge of {giver.Owned} into {taker.Owned} in a space with {kind} sharding";
        _space.Move(giver.Owned, giver, taker, _applied[^1].Step.Time);
        _shards.Remove(giver);
    }

    /// <summary>No client can reach what a shard keeps of another's keys, until a merge brings it back. So a copy of the machine is asked directly.</summary>
    private void RequireOnlyOwnKeys(LoneReplica shard)
    {
        var copy = new BareMachine(machine, MachineCopies.Restored(machine, shard.State.Machine));
        var fresh = new BareMachine(machine);
        BareMachine emptied = Guard("Partition of all keys threw", TrialSpace.Advice, Emptied);
        foreach (DrawnOperation query in script.Queries.Where(query => _space.PointOf(shard, query) is { } point && !shard.Owned.Contains(point)))
        {
            Require(query.Operation, each => each.Ask(query));
        }

        foreach ((ScriptStep step, _) in _applied.AsEnumerable().Reverse()
            .Where(each => !shard.Owned.Contains(each.Point)).DistinctBy(each => each.Point))
        {
            Require(step, each => each.Apply(new ApplyContext(shard.State.Applied, default, _applied[^1].Step.Time) { MachineVersion = _applied[^1].Step.Version }, step.Payload));
        }

        void Require(object operation, Func<BareMachine, TrialOutcome> run)
        {
            (TrialOutcome actual, TrialOutcome ofEmpty, TrialOutcome ofFresh) = (run(copy), run(emptied), run(fresh));
            if (!actual.IsSameAs(ofEmpty) && !actual.IsSameAs(ofFresh))
            {
                throw Differs(actual, ofEmpty, $"{_when}, the shard of {shard.Owned} holds state of a key that it does not own. There", operation, TrialSpace.Advice);
            }
        }
    }

    private BareMachine Emptied()
    {
        var empty = new BareMachine(machine);
        using CaptureScope scope = machine.Verifier.Enter(isPart: true);
        using IStateCapture part = ((IPartitionedStateMachine)empty.Machine).Partition(KeyRange.All, kind);
        part.WriteTo(Stream.Null);
        return empty;
    }
}
