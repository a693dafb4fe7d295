using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Machines;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Wire.Commands;
using static ActorPhysics.Simulation.TestKit.Trials.SequentialTrials;
using static ActorPhysics.Simulation.TestKit.Trials.TrialFailedException;

namespace ActorPhysics.Simulation.TestKit.Trials;

/// <summary>The class that runs before the upgrade.</summary>
/// <param name="Define">Registers it under a name and a version.</param>
/// <param name="Version">Null if the test does not name it.</param>
/// <param name="Clients">Draws what its own clients send; null if the test does not say.</param>
/// <param name="Reencode">A command that it can decode, as its own clients would send it.</param>
/// <param name="SharesCommandType">Both classes take one CLR type, so in the test it can decode commands that the deployed build cannot.</param>
internal sealed record PreviousClass(
    Func<string, int, StateMachineDefinition> Define, int? Version, IWorkload? Clients, Func<DrawnOperation, DrawnOperation> Reencode, bool SharesCommandType);

/// <summary>
/// A rolling upgrade. Three replicas apply one log: one of the previous class, one of the new class that has replayed the whole log, and one of the new class
/// that restarts from the previous class's snapshots. Then the first is upgraded too, and the version is raised.
/// </summary>
/// <param name="earlier">What the previous class's own clients send; null if the test does not say.</param>
internal sealed class UpgradeTrial(StateMachineDefinition machine, ReplyNames names, Script script, StateMachineDefinition old, Script? earlier, PreviousClass previous)
{
    private const string ChangeAdvice = "Keep the old behaviour, and put the new one behind context.MachineVersion: implement IVersioned and register a higher version.";
    private const string ShapeAdvice = "Restore and Absorb must read every earlier shape of the state, and new state may be written only under the new version.";

    private readonly SeededRandom _random = SeededRandom.For(script.Seed, 40);
    private readonly LoneReplica _old = new(old);
    private readonly LoneReplica _replayed = new(machine);

    /// <param name="kind">How to move keys from the previous class to the new one; null for not at all.</param>
    public void Run(ShardingKind? kind)
    {
        DrawnOperation[] commands = [.. script.Commands.SelectMany((command, index) => (earlier?.Commands ?? []).Skip(index).Take(1).Append(command))];
        int inForce = _old.State.IsVersioned ? old.Version : 1;
        ScriptStep[] offered = [.. script.Timed(commands[..(commands.Length / 2)], 1, inForce)];
        ScriptStep[] mixed = [.. offered.Select(AdmitDuringUpgrade).OfType<ScriptStep>()];
        if (mixed.Length == 0 && offered.Length > 0)
        {
            throw new TrialFailedException("No drawn command runs on the previous class, so the upgrade is not tested. Pass UpgradingFrom a test of that class, with its own Drawing.");
        }

        int raised = _replayed.State.IsVersioned ? machine.Version : inForce;
        ScriptStep[] after =
            [.. script.Timed(commands[offered.Length..], raised, raised, offered.LastOrDefault()?.Time)
                .Where(step => Script.VersionOf(_replayed.State, step.Command) <= raised)];

        LoneReplica restarted = Restart();
        foreach (ScriptStep step in mixed)
        {
            TrialOutcome then =
                Guard($"The previous class throws on {step}",
                    "If the command is new, return the new version from IVersioned.VersionOfCommand.", () =>
                        _old.Apply(step));
            TrialOutcome now = ApplyOnBoth(restarted, step);
            if (!now.Extends(then, names.Results))
            {
                throw Differs(now, then, "On the new class, before the version is raised", step, ChangeAdvice);
            }

            restarted = _random.OneIn(8) || ReferenceEquals(step, mixed[^1]) ? Restart() : restarted;
        }

        Array.ForEach(after, step => ApplyOnBoth(restarted, step));
        RequireSameState(restarted.Bare, _replayed.Bare, "After the upgrade, a replica that restored the previous class's snapshot differs from one that replayed the log", ShapeAdvice);
        if (kind is { } sharding && old.IsPartitioned && machine.IsPartitioned)
        {
            TryHandoff(new TrialSpace(sharding), mixed, after);
        }
    }

    /// <summary>The step as a leader of either class may log it; null if both make it wait.</summary>
    private ScriptStep? AdmitDuringUpgrade(ScriptStep step)
    {
        int? onOld = Script.VersionOf(_old.State, step.Command);
        int? onNew = Script.VersionOf(_replayed.State, step.Command);
        if (onNew <= step.Version && onOld is null)
        {
            throw new TrialFailedException($"A new leader logs {step}, and the previous class halts on it: {_old.Refuse(CommandKind.User, step.Payload)} "
                + "Return the new version from IVersioned.VersionOfCommand for a new command or member, and keep the names of the others.");
        }

        bool isOwn = earlier?.Commands.Any(command => ReferenceEquals(command, step.Command)) == true;
        if (!(onNew <= step.Version || (onOld <= step.Version && (isOwn || !previous.SharesCommandType))))
        {
            return null;
        }

        ScriptStep logged = _random.OneIn(2) ? step with { Command = previous.Reencode(step.Command) } : step;
        return _replayed.Refuse(CommandKind.User, logged.Payload) is { } refusal
            ? throw new TrialFailedException($"The new class cannot read {logged}, which the previous one logs: {refusal} Keep decoding and applying a command while any log may hold it.")
            : logged;
    }

    private TrialOutcome ApplyOnBoth(LoneReplica restarted, ScriptStep step)
    {
        TrialOutcome outcome = Guard($"The new class throws on {step}",
            "It must apply every command that a log may hold.", () => _replayed.Apply(step));
        const string When = "On the new class, restored from the previous class's snapshot";
        RequireSame(Guard($"{When}, {step} halts the replica", ShapeAdvice, () => restarted.Apply(step)), outcome, When, step, ShapeAdvice);
        return outcome;
    }

    private LoneReplica Restart()
    {
        byte[] snapshot = Guard("The previous class cannot write a snapshot", "Test that class by itself first.", _old.Snapshot);
        LoneReplica restarted = Guard("The new class cannot read the previous class's snapshot", ShapeAdvice, () => LoneReplica.Restore(machine, snapshot));
        RequireSameState(restarted.Bare, _replayed.Bare, "The new class gets another state from the previous class's snapshot than from the log", ShapeAdvice);
        RequireSameAnswers(restarted.Bare, _replayed.Bare, script.Queries, "On the new class, restored from the previous class's snapshot", ShapeAdvice);
        foreach (DrawnOperation query in script.Queries.Concat(earlier?.Queries ?? []))
        {
            bool isNew = MachineTraits.Of(_replayed.State.Machine).Versions?.VersionOfQuery(query.Payload) > _old.State.MachineVersion;
            if (!isNew && _old.Bare.Ask(query) is { Status: CommandStatus.Applied } then && _replayed.Bare.Ask(query) is var now && !now.Extends(then, names.Answers))
            {
                throw Differs(now, then, "On the new class, before the version is raised", query.Operation, $"For another answer add a new query. {ChangeAdvice}");
            }
        }

        return restarted;
    }

    /// <summary>A shard that was upgraded takes over the keys of one that was not.</summary>
    private void TryHandoff(TrialSpace space, ScriptStep[] before, ScriptStep[] after)
    {
        const string When = "After the new class absorbed the keys of the previous one";
        var reference = new BareMachine(machine);
        LoneReplica giver = space.NewShard(old, KeyRange.All);
        LoneReplica taker = space.NewShard(machine, range: null);
        foreach (ScriptStep step in before.Where(step => space.PointOf(giver, step.Command) is not null))
        {
            reference.Apply(giver.Prepare(step), step.Payload);
            giver.Apply(step);
        }

        space.Move(KeyRange.All, giver, taker, giver.State.Time, ShapeAdvice);
        RequireSameAnswers(taker.Bare, reference, script.Queries.Where(query => space.PointOf(taker, query) is not null), When, ShapeAdvice);
        foreach (ScriptStep step in after.Where(step => space.PointOf(taker, step.Command) is not null))
        {
            TrialOutcome expected = reference.Apply(taker.Prepare(step), step.Payload);
            RequireSame(taker.Apply(step), expected, When, step, ShapeAdvice);
        }
    }
}
