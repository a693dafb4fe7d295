using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;
using static ActorPhysics.Simulation.TestKit.Trials.SequentialTrials;
using static ActorPhysics.Simulation.TestKit.Trials.TrialFailedException;

namespace ActorPhysics.Simulation.TestKit.Trials;

/// <summary>Runs the commands as transactions that commit, are objected to, or abort after their vote. The reference applies only those that commit.</summary>
internal sealed class TransactionTrial(StateMachineDefinition machine, Script script, ImmutableArray<ScriptStep> steps)
{
    private const string ForkAdvice = "Fork must return a new instance with the whole state, and share only immutable values with the original.";
    private const string AbortAdvice = "A command whose result ObjectionIn objects to must change nothing. " + ForkAdvice;

    private readonly SeededRandom _random = SeededRandom.For(script.Seed, 34);
    private readonly LoneReplica _replica = new(machine);
    private BareMachine _reference = new(machine);

    public void Run()
    {
        TryForks();
        ScriptStep[] keyed =
            [.. steps.Where(step => _replica.State.Machine is not IPartitionedStateMachine partitioned
                || partitioned.TryGetKey(step.Payload, out _))];
        for (int next = 0; next < keyed.Length;)
        {
            ScriptStep[] part = [.. keyed.Skip(next).Take(_random.Between(1, 3))];
            next += part.Length;
            Transact(part, new TransactionPartId(new TransactionId(part[^1].Time, (ulong)next), new PartNumber(0)));
        }

        if (machine.Forks.Problem is { } problem)
        {
            throw new TrialFailedException($"Fork {problem}, so a node would copy the whole state for each transaction instead. {ForkAdvice}");
        }
    }

    /// <summary>Calls Fork directly, because the runtime falls back to Capture and Restore where it fails.</summary>
    private void TryForks()
    {
        var original = new LoneReplica(machine);
        BareMachine? fork = null;
        foreach (ScriptStep step in steps)
        {
            ApplyContext context = original.Prepare(step);
            Payload before = original.Bare.State();
            if (fork is null || _random.OneIn(3))
            {
                if (Guard("Fork threw", ForkAdvice, ((ITransactionalStateMachine)original.State.Machine).Fork) is not { } copy)
                {
                    // The machine has no cheap copy.
                    return;
                }

                fork = new BareMachine(machine, copy);
                RequireState(fork, before, "A fork has another state than its original", ForkAdvice);
                RequireSameAnswers(fork, original.Bare, script.Queries, "On a fork", ForkAdvice);
            }

            TrialOutcome onFork = Guard($"Apply threw on a fork, on {step}", ForkAdvice, () => fork.Apply(context, step.Payload));
            RequireState(original.Bare, before, $"{step} on a fork changes the original, so an aborted transaction would take effect", ForkAdvice);
            RequireSame(onFork, original.Apply(step), "On a fork", step, ForkAdvice);
            RequireSameState(fork, original.Bare, $"After {step} on both, a fork differs from its original", ForkAdvice);
        }
    }

    private void Transact(ScriptStep[] part, TransactionPartId id)
    {
        ApplyContext context = _replica.Prepare(part[^1]);
        string name = $"the transaction [{string.Join(", ", part.Select(step => step.Command.Operation))}]";
        BareMachine tried = _reference.Replayed();
        List<TrialOutcome> expected = [];
        bool isObjected = false;
        foreach (ScriptStep step in part.TakeWhile(_ => !isObjected))
        {
            expected.Add(tried.Apply(context, step.Payload));
            isObjected = Guard($"ObjectionIn threw on the result of {step}", "It must accept every result.", () => Objects(tried, step, expected[^1]));
        }

        bool isPrepared = _random.OneIn(2);
        bool commits = !isObjected && (!isPrepared || _random.OneIn(2));
        var order = new PartOrder(id, default, [], [.. part.Select(step => (ReadOnlyMemory<byte>)step.Payload)], isPrepared ? [new PartAnchor("", context.Coordinate.Group, default)] : []);
        (TransactionAnswer answer, TrialOutcome logged) = Log(isPrepared ? CommandKind.Prepare : CommandKind.Execute, TransactionCodec.Encode(order));
        if (answer.State == PartState.Prepared)
        {
            var finish = new FinishOrder(id, default(SpaceKey), commits, commits ? context.Time : default, commits ? default : AbortReason.Wounded, "");
            (answer, logged) = Log(CommandKind.Finish, TransactionCodec.Encode(finish));
        }

        if (answer.State != (commits ? PartState.Committed : PartState.Aborted))
        {
            throw new TrialFailedException($"Its commands alone make {name} {(commits ? "commit" : "abort")}, and it ends as {answer.State} ({answer.Detail}). {AbortAdvice}");
        }

        _reference = commits ? tried : _reference;
        string after = $"After {name} {(commits ? "committed" : "aborted")}";
        RequireSameState(_replica.Bare, _reference, $"{after}, the state is wrong", AbortAdvice);
        RequireSameAnswers(_replica.Bare, _reference, script.Queries, after, AbortAdvice);
        RequireSame(logged with { Result = [] },
            new TrialOutcome(CommandStatus.Applied, [],
                commits ? [.. expected.SelectMany(each => each.Effects)] : []), "In its effects", name, AbortAdvice);

        // A result that is too large to be kept is left out.
        foreach ((ReadOnlyMemory<byte> result, TrialOutcome alone, ScriptStep step) in answer.Results.Zip(expected, part)
            .Where(each => commits && !each.First.IsEmpty && each.Second.Status == CommandStatus.Applied))
        {
            RequireSame(alone with { Result = result.ToArray() }, alone, $"In {name}", step, AbortAdvice);
        }

        (TransactionAnswer, TrialOutcome) Log(CommandKind kind, byte[] payload)
        {
            TrialOutcome outcome = _replica.Refuse(kind, payload) is { } refusal
                ? throw new TrialFailedException($"A leader would refuse {name}: {refusal}")
                : Guard($"A replica halts on {name}", AbortAdvice, () => _replica.Apply(kind, payload, context.Time));
            return TransactionAnswer.TryDecode(outcome.Result, out TransactionAnswer? told) ? (told, outcome) : throw new TrialFailedException($"A replica answers {name} with {outcome}.");
        }
    }

    private static bool Objects(BareMachine tried, ScriptStep step, TrialOutcome outcome) => outcome.Status == CommandStatus.Refused
        || (outcome.Status == CommandStatus.Applied && ((ITransactionalStateMachine)tried.Machine).ObjectionIn(step.Payload, outcome.Result) is not null);
}
