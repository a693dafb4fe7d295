using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Nodes.Replicas.StateMachines;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>The mistakes of an application that one replica has met and that do not stop it, each with its remedy. Used on the loop.</summary>
internal sealed partial class ReplicaWarnings(HostedGroup group)
{
    private (string Reason, LogIndex SnapshotThrough)? _refusal;
    private bool _hasLoggedQuery;

    /// <summary>They degrade the node's health.</summary>
    public ImmutableArray<string> Read(ReplicaActor replica)
    {
        LogNew(replica);
        string?[] all =
        [
            // While the replica is halted, the reason of the halt says this, with the ways out.
            replica.Engine.Results?.Differed is { } differed && replica.Engine.Halt?.Difference is null ? Describe(differed) : null,
            replica.Engine.State.Queries.Mistake,
            _refusal is var (reason, through) && through == replica.Boundaries.SnapshotThrough ? reason : null,
            replica.Outbox.IsFull ? "Its outbox is full, so it refuses writes. 'actorphysics outbox' lists the effects that wait: mend their receiver." : null,
        ];
        return [.. all.OfType<string>()];
    }

    /// <summary>Null unless this replica is one that differs.</summary>
    public LogTime? DivergedSince(ReplicaActor replica) =>
        replica.Engine.Results?.Differed?.Since ?? (group.Digests?.Difference is { } difference && difference.Odd.Contains(group.Node.Id) ? difference.Since : null);

    public void OnSnapshotFailed(Exception fault)
    {
        if (fault is UnrestorableStateException && group.Actor is { } replica)
        {
            _refusal = (fault.Message, replica.Boundaries.SnapshotThrough);
        }
    }

    public void LogNew(ReplicaActor replica)
    {
        ReplicatedState state = replica.Engine.State;
        if (state.Definition.Forks.TakeNewProblem() is { } problem)
        {
            LogBadFork(group.Node.Logger, state.Definition.Name, problem);
        }

        if (!_hasLoggedQuery && state.Queries.Mistake is { } mistake)
        {
            _hasLoggedQuery = true;
            LogQueryMistake(group.Node.Logger, group.Name, mistake);
        }
    }

    private static string Describe(DifferenceRecord record) =>
        $"Its results have differed from the log's digests {record.Count} time(s) since {StateDifference.TextOf(record.Since)}, first at entry {record.First.Entry.Value}: {record.First.Description}. "
        + (record.IsKept ? "It went on with its own state, as result-check.mode says. " : "It took the state from a peer. ")
        + "Look for a clock or a random value in Apply, or for a change that needs a new machine version.";

    [LoggerMessage(Level = LogLevel.Warning, Message = "Fork of state machine '{Machine}' {Problem}. Transactions and snapshot reads now copy the whole state instead. Make Fork return an independent copy.")]
    private static partial void LogBadFork(ILogger logger, string machine, string problem);

    [LoggerMessage(Level = LogLevel.Error, Message = "Group '{Group}': {Mistake}")]
    private static partial void LogQueryMistake(ILogger logger, string group, string mistake);
}
