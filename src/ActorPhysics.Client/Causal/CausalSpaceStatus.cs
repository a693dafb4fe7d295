using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protos.Causal;

namespace ActorPhysics.Client.Causal;

/// <summary>What one member of a causal space says of itself. The figures are 0 if its replica does not run or answer.</summary>
/// <param name="Problem">Why it serves no clients; empty if it does.</param>
public sealed record CausalReplicaStatus(NodeId Node, string Problem)
{
    /// <summary>The identity under which it writes. It is new at every start.</summary>
    public ulong Origin { get; init; }

    /// <summary>The updates that are durable there.</summary>
    public long Events { get; init; }

    /// <summary>Those that it knows to be on every member.</summary>
    public long StableEvents { get; init; }

    /// <summary>Those that are still in its log.</summary>
    public long RetainedEvents { get; init; }

    public long Keys { get; init; }

    /// <summary>What it has sent to other members since it started, without the transport's framing.</summary>
    public long SentBytes { get; init; }

    /// <summary>The members that hold its stability back.</summary>
    [Experimental("APINTERNAL")]
    public ImmutableArray<CausalLag> WaitsFor { get; init; } = [];
}

/// <summary>A member that is unreachable, or has not confirmed some events.</summary>
[Experimental("APINTERNAL")]
public sealed record CausalLag(NodeId Node, long Events, bool IsReachable);

/// <summary>A causal space as its reachable members see it.</summary>
/// <param name="Version">The version of the member list.</param>
/// <param name="Replicas">One for each member.</param>
public sealed record CausalSpaceStatus(string Name, ulong Version, ImmutableArray<CausalReplicaStatus> Replicas)
{
    /// <summary>Says who holds stability back.</summary>
    public override string ToString()
    {
        IEnumerable<string> laggards =
            from replica in Replicas
            let lags = (from other in Replicas from lag in other.WaitsFor where lag.Node == replica.Node select (From: other.Node, Lag: lag)).ToArray()
            where lags.Length > 0 || replica.Origin == 0
            let cutOff = string.Join(", ", lags.Where(each => !each.Lag.IsReachable).Select(each => each.From))
            let events = lags.Select(each => each.Lag.Events).DefaultIfEmpty().Max()
            select $"{replica.Node} ({(cutOff.Length > 0 ? $"unreachable from {cutOff}; " : "")}{events} {(events == 1 ? "event" : "events")} unconfirmed)";
        return $"causal space '{Name}': " + (string.Join(", ", laggards) is { Length: > 0 } who ? $"stability is held back by {who}" : "every member has every event");
    }

    internal static ImmutableArray<CausalSpaceStatus> Of(IEnumerable<CausalAnswer> answers) =>
    [
        .. from answer in answers
           from report in answer.Reply!.Spaces
           group (answer.Reply!.Node, Report: report) by report.Space.Space into reports
           orderby reports.Key
           let space = reports.Select(each => each.Report.Space).MaxBy(each => each.Version)
           select new CausalSpaceStatus(space.Name, space.Version, [.. space.Members.Select(node => Of(new NodeId(node), reports.FirstOrDefault(each => each.Node == node).Report))]),
    ];

    private static CausalReplicaStatus Of(NodeId node, ReplicaReport? report) => report is null ? new(node, "no answer") : new(node, report.Problem)
    {
        Origin = report.Origin,
        Events = report.Events,
        StableEvents = report.StableEvents,
        RetainedEvents = report.RetainedEvents,
        Keys = report.Keys,
        SentBytes = report.SentBytes,
        WaitsFor = [.. report.Laggards.Select(peer => new CausalLag(new NodeId(peer.Node), peer.Lacks, peer.IsReachable))],
    };
}
