using System.Collections.Immutable;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Replicas.Results;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Outbox;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosting.Diagnostics;

/// <summary>The mistakes of an application that one replica has met and that do not stop it, each with its remedy. Used on the loop.</summary>
internal sealed partial class ReplicaWarnings(HostedGroup group)
{
    // Effects that cannot be delivered gather at the front.
    private const int MaxEffectsScanned = 1000;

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
            replica.Engine.State.QueryMistake,
            _refusal is var (reason, through) && through == replica.Boundaries.SnapshotThrough ? reason : null,
            UnknownDestinations(replica),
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

        if (!_hasLoggedQuery && state.QueryMistake is { } mistake)
        {
            _hasLoggedQuery = true;
            LogQueryMistake(group.Node.Logger, group.Name, mistake);
        }
    }

    private static string Describe(DifferenceRecord record) =>
        $"Its results have differed from the log's digests {record.Count} time(s) since {StateDifference.TextOf(record.Since)}, first at entry {record.First.Entry.Value}: {record.First.Description}. "
        + (record.IsKept ? "It went on with its own state, as result-check.mode says. " : "It took the state from a peer. ")
        + "Look for a clock or a random value in Apply, or for a change that needs a new machine version.";

    private string? UnknownDestinations(ReplicaActor replica)
    {
        if (replica.Role != LineRole.Leader || replica.Outbox is { Pending.IsEmpty: true, Dead.IsEmpty: true })
        {
            return null;
        }

        string[] known = group.Node.Destinations;
        string[] unknown =
        [
            .. replica.Outbox.Pending.Values.Take(MaxEffectsScanned).Select(owed => owed.Effect).Concat(replica.Outbox.Dead.Values.Take(MaxEffectsScanned).Select(dead => dead.Effect))
                .Select(effect => effect.Destination).Distinct(StringComparer.Ordinal)
                .Where(name => name != OutboundEffect.EntityDestination && !known.Contains(name, StringComparer.Ordinal)).Take(3),
        ];
        return unknown is [] ? null
            : $"Effects for {Quoted(unknown)} cannot be delivered, because this node has no such destination; it has {(known is [] ? "none" : Quoted(known))}. "
                + "They are kept: register a deliverer under that name, and requeue those that 'actorphysics outbox --dead' lists.";

        static string Quoted(IEnumerable<string> names) => string.Join(", ", names.Select(name => $"'{name}'"));
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "Fork of state machine '{Machine}' {Problem}. Transactions and snapshot reads now copy the whole state instead. Make Fork return an independent copy.")]
    private static partial void LogBadFork(ILogger logger, string machine, string problem);

    [LoggerMessage(Level = LogLevel.Error, Message = "Group '{Group}': {Mistake}")]
    private static partial void LogQueryMistake(ILogger logger, string group, string mistake);
}
