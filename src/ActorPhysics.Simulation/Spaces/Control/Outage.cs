using System.Collections.Immutable;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Control;

internal enum OutageKind
{
    /// <summary>The link between two nodes is down, and both hear of it at once.</summary>
    BrokenLink,

    /// <summary>It drops everything, and the nodes find out by their idle timeout.</summary>
    SilentLink,

    /// <summary>It drops what goes one way.</summary>
    OneWayLink,

    /// <summary>A node stops without closing its connections, as in a power cut.</summary>
    SilentNode,

    /// <summary>A node's disk ends no sync and no read, while its loop runs on.</summary>
    HungDisk,

    /// <summary>Only its prefetches hang.</summary>
    HungReads,

    /// <summary>A node runs for a quarter of the time.</summary>
    ThrottledNode,
}

/// <summary>
/// One fault that lasts, in a cluster that is otherwise sound. It leaves every group a connected quorum, so no client may wait longer than a few election
/// timeouts, whatever the operator asks for meanwhile.
/// </summary>
/// <param name="After">When it begins, unless it waits for a handoff. Like the times of the changes, counted from when the cluster is sound.</param>
/// <param name="Choice">Picks the nodes. It favours those that lead.</param>
/// <param name="Limit">The longest that a client may wait.</param>
internal sealed record Outage(OutageKind Kind, TimeSpan After, int Choice, TimeSpan Limit, ImmutableArray<ControlChange> Changes)
{
    private const int ElectionTimeoutsAllowed = 6;

    // A handoff, or a primary that needs the config group, waits up to this long for a silent node before it asks the next.
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    // To notice a stall, with the longest election timeout and the slowest clock of any plan.
    private static readonly TimeSpan StallNotice = TimeSpan.FromSeconds(11);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(50);

    public static Outage Draw(SeededRandom random, LineOptions options, bool withChanges, bool isAssigned)
    {
        TimeSpan after = random.Between(TimeSpan.Zero, options.ElectionTimeoutMaximum * 2);
        ControlWish[] wishes = [ControlWish.Split, ControlWish.Split, ControlWish.Merge, ControlWish.Merge, ControlWish.Replace, ControlWish.Transfer, ControlWish.Drain];
        IEnumerable<ControlChange> changes = Enumerable.Range(0, withChanges ? 1 + random.Below(3) : 0)
            .Select(_ => new ControlChange(random.Between(TimeSpan.Zero, after + options.ElectionTimeoutMinimum), random.Pick(wishes), random.Below(1 << 20)));
        OutageKind kind = random.Pick(Enum.GetValues<OutageKind>().Except(Sickness.Kinds).ToArray());
        TimeSpan limit = (options.ElectionTimeoutMaximum * ElectionTimeoutsAllowed) + (kind == OutageKind.SilentNode && (withChanges || isAssigned) ? RequestTimeout : TimeSpan.Zero);
        return new Outage(kind, after, random.Below(1 << 20), limit, [.. changes]);
    }

    public Outage WithSickness(OutageKind kind, LineOptions options) =>
        this with { Kind = kind, Limit = (options.ElectionTimeoutMaximum * ElectionTimeoutsAllowed) + StallNotice };

    /// <summary>Lets the fault last until every client has been served in it, and no change is young enough to stop one yet.</summary>
    /// <param name="advance">Lets the world go on for a while; false once something has gone wrong.</param>
    public void Endure(SpaceRun run, ConfigDriver driver, IReadOnlyList<SimulatedClient> clients, Func<TimeSpan, bool> advance)
    {
        run.Clients.Misdirects = false;
        driver.Plan(Changes, run.Events.Now);
        bool awaitsHandoff = Choice % 2 == 0 && Changes.Any(change => change.Wish is ControlWish.Split or ControlWish.Merge);
        WorldTime due = run.Events.Now + After + (awaitsHandoff ? run.Plan.World.Options.ElectionTimeoutMaximum * 2 : TimeSpan.Zero);
        while (run.Events.Now < due && !(Choice % 2 == 0 && driver.HasFrozenKeys))
        {
            if (!advance(Step / 10))
            {
                return;
            }
        }

        WorldTime since = run.Events.Now;
        WorldTime earliestEnd = since + (run.Plan.World.Options.ElectionTimeoutMaximum * 2), latestEnd = since + (Limit * 2);
        (string fault, Action mend) = Begin(run, driver, latestEnd - since, out Sickness? sickness);
        run.Trace?.Note($"== {fault}");
        while (advance(Step) && run.Events.Now < latestEnd)
        {
            // Each death is a fault of its own: the keys stay locked for in-doubt-after, and a client that always dies is never served.
            run.Clients.MayDie = run.Events.Now - since < Limit;
            OperationRecord[] waiting = [.. clients.Select(client => client.Current).OfType<OperationRecord>()];
            if (Array.Find(waiting, operation => run.Events.Now - WorldTime.Max(operation.Invoked, since) > Limit) is { } late)
            {
                run.Report(Symptom.Unanswered, InvariantNames.Liveness, $"{fault}, and {late} has waited for {Limit.TotalSeconds:0.0} s; under way: {driver.Describe()}");
            }

            if (run.Events.Now >= earliestEnd && !driver.HasFrozenKeys && SpaceLife.AreServed(run, clients, since) && Unserved() is null
                && waiting.All(operation => operation.Invoked >= earliestEnd) && sickness?.StillLed is null)
            {
                break;
            }
        }

        if (run.Events.Now >= latestEnd && Unserved() is { } part)
        {
            run.Report(Symptom.Unanswered, InvariantNames.Liveness, $"{fault} for {2 * Limit.TotalSeconds:0.0} s, and {part.Unfinished?.What}");
        }

        if (run.Events.Now >= latestEnd && sickness?.StillLed is { } led)
        {
            run.Report(Symptom.Unanswered, InvariantNames.Liveness, $"{fault} for {2 * Limit.TotalSeconds:0.0} s, and leads {led.Founding.Group}");
        }

        run.Trace?.Note("== the fault ends");
        run.Clients.MayDie = true;
        mend();

        IWorldPart? Unserved() => run.Parts.FirstOrDefault(each => !each.IsServedInOutage(since));
    }

    private (string Fault, Action Mend) Begin(SpaceRun run, ConfigDriver driver, TimeSpan longest, out Sickness? sickness)
    {
        SimulatedNode[] nodes = [.. run.InService, .. run.Living.Select(group => run.LeaderOf(group.Founding.Group)?.Node).OfType<SimulatedNode>()];
        SimulatedNode one = (Choice / 2 % 2 == 0 ? run.LeaderOf(SpaceRun.ConfigGroup)?.Node : null) ?? nodes[Choice / 4 % nodes.Length];
        SimulatedNode[] others = Array.FindAll(nodes, node => node != one);
        SimulatedNode other = others[Choice / 256 % others.Length];
        sickness = Sickness.Kinds.Contains(Kind) ? new Sickness(run, one, Kind) : null;
        if (sickness is not null)
        {
            sickness.Begin();
            return (sickness.ToString(), sickness.End);
        }

        if (Kind == OutageKind.SilentNode)
        {
            // Clients are configured with the founders alone, and one that starts now needs a founder that answers.
            one = run.InService.Any(node => node != one && node.Index < run.Plan.Nodes) ? one : other;
            one.Pause(longest);
            return ($"{one.Node} is silent", () => run.Faults.Restart(one, TimeSpan.Zero, ProcessVersion.Same));
        }

        // A handoff needs the links to the leaders of its two groups.
        other = driver.GroupsInHandoffs.Select(group => run.LeaderOf(group)?.Node).FirstOrDefault(others.Contains) ?? other;
        (one, other) = Choice / 128 % 2 == 0 ? (one, other) : (other, one);
        var partition = new Partition(default, 1 << one.Index, 1 << other.Index, BothWays: Kind != OutageKind.OneWayLink, longest, Noticed: Kind == OutageKind.BrokenLink);
        IReadOnlyList<(int From, int To)> cut = run.Cluster.Links.Cut(partition);
        return ($"the link from {one.Node} to {other.Node} is down ({Kind})", () => run.Cluster.Links.Mend(cut));
    }
}
