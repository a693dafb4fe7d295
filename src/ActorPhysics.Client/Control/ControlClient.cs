using System.Collections.Immutable;
using ActorPhysics.Client.Causal;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Placement;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Control;

/// <summary>
/// Administers spaces, shards and replica placement. Once the config group has logged a change, the cluster completes it without the client.
/// Thread-safe.
/// </summary>
/// <remarks>
/// The outcome is a <see cref="ControlResult"/>. A <see cref="RequestException"/> means that the config group is missing or unavailable. Cancellation
/// ends the wait and undoes nothing. A call waits for a conflicting change, up to its timeout.
/// </remarks>
/// <param name="client">The connection to the cluster.</param>
public sealed class ControlClient(ActorPhysicsClient client)
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(1);

    /// <summary>Creates a space, and waits until all its shards serve.</summary>
    /// <param name="settings">Its name, machine and layout.</param>
    /// <param name="progress">Receives a line of text for each step.</param>
    /// <param name="timeout">How long to wait; one minute by default. The change continues after a timeout.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public async Task<ControlResult> CreateSpaceAsync(
        SpaceSettings settings, IProgress<string>? progress = null, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ControlRun run = Run(progress, timeout, cancellation);
        if ((settings.Mode == SpaceMode.Causal || settings.FailureModel is not CrashStop)
            && await new CausalSurvey(client, settings.Name).AreAllJournalsInMemoryAsync(cancellation).ConfigureAwait(false))
        {
            return new ControlResult(ControlOutcome.Refused, $"'{settings.Name}' needs journals that survive the process; journal.kind is memory, which is only for crash-stop groups");
        }

        if (settings.Mode == SpaceMode.Causal)
        {
            return await new CausalControl(client, settings.Name, run).CreateAsync(settings).ConfigureAwait(false);
        }

        (_, ControlResult? end) = await run.DecideAsync(new CreateSpace(settings)).ConfigureAwait(false);
        if (end is not null and not { Outcome: ControlOutcome.Unchanged })
        {
            return end;
        }

        return await run.UntilAsync(async () =>
        {
            SpaceSummary? space = (await run.AskAsync<SpaceAnswer>(new AskSpace(settings.Name, default)).ConfigureAwait(false)).Summary;
            if (space?.Stage == SpaceStage.Serving)
            {
                return end ?? new ControlResult(ControlOutcome.Done, $"'{settings.Name}' serves with {Count(space.Shards, "shard")}");
            }

            if (space?.Stage != SpaceStage.Founding)
            {
                return new ControlResult(ControlOutcome.Conflict, $"somebody has deleted '{settings.Name}' meanwhile");
            }

            ImmutableArray<GroupRecord> groups = await GroupsAsync(settings.Name, run).ConfigureAwait(false);
            run.Report($"{groups.Count(group => group.Stage == GroupStage.Serving)} of {Count(groups.Length, "group")} serve");
            return null;
        }).ConfigureAwait(false);
    }

    /// <summary>Deletes a space and all that is in it, and waits until nothing of it is left.</summary>
    /// <inheritdoc cref="CreateSpaceAsync"/>
    public async Task<ControlResult> DeleteSpaceAsync(
        string space, IProgress<string>? progress = null, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        ControlRun run = Run(progress, timeout, cancellation);
        if ((await run.AskAsync<SpaceAnswer>(new AskSpace(space, default)).ConfigureAwait(false)).Summary is not { Settings.Mode: var mode })
        {
            return new ControlResult(ControlOutcome.Refused, $"there is no space '{space}'");
        }

        (_, ControlResult? end) = await run.DecideAsync(new DeleteSpace(space)).ConfigureAwait(false);
        if (end is not null and not { Outcome: ControlOutcome.Unchanged })
        {
            return end;
        }

        return await run.UntilAsync(async () =>
        {
            if ((await run.AskAsync<SpaceAnswer>(new AskSpace(space, default)).ConfigureAwait(false)).Summary is null
                && (mode == SpaceMode.Line || await new CausalControl(client, space, run).IsGoneAsync().ConfigureAwait(false)))
            {
                return new ControlResult(ControlOutcome.Done, $"nothing is left of '{space}'");
            }

            run.Report($"{Count((await GroupsAsync(space, run).ConfigureAwait(false)).Length, "group")} left");
            return null;
        }).ConfigureAwait(false);
    }

    /// <summary>Changes the number of replicas of each shard while the space serves, and waits until all shards have that many.</summary>
    /// <param name="space">The space's name. A causal space is refused: change its members instead.</param>
    /// <param name="replicas">From 1 to 64. To raise the number, enough nodes must take replicas.</param>
    /// <inheritdoc cref="CreateSpaceAsync"/>
    public async Task<ControlResult> SetReplicasAsync(
        string space, int replicas, IProgress<string>? progress = null, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(space);
        ArgumentOutOfRangeException.ThrowIfLessThan(replicas, 1);
        ControlRun run = Run(progress, timeout, cancellation);
        (_, ControlResult? end) = await run.DecideAsync(new SetReplicas(space, replicas)).ConfigureAwait(false);
        if (end is not null and not { Outcome: ControlOutcome.Unchanged })
        {
            return end;
        }

        return await run.UntilAsync(async () =>
        {
            SpaceSummary? summary = (await run.AskAsync<SpaceAnswer>(new AskSpace(space, default)).ConfigureAwait(false)).Summary;
            if (summary?.Settings.Replicas != replicas || summary.Stage == SpaceStage.Deleting)
            {
                return new ControlResult(ControlOutcome.Conflict, $"somebody has changed or deleted '{space}' meanwhile");
            }

            GroupRecord[] groups = [.. (await GroupsAsync(space, run).ConfigureAwait(false)).Where(group => group.Stage != GroupStage.Retiring)];
            GroupRecord[] open = [.. groups.Where(group => group.Configuration.Members.Count(member => member.Role == MemberRole.Voter) != replicas)];
            if (open is [])
            {
                return end ?? new ControlResult(ControlOutcome.Done, $"each shard of '{space}' has {Count(replicas, "replica")}");
            }

            string step = $"{groups.Length - open.Length} of {Count(groups.Length, "shard")} have {Count(replicas, "replica")}";
            await run.ReportAsync(step, WaitSubject.Group, open[0].Group.Value).ConfigureAwait(false);
            return null;
        }).ConfigureAwait(false);
    }

    /// <summary>Splits a shard, and waits until the new one serves. Only the keys that move are briefly unavailable.</summary>
    /// <param name="space">The space's name.</param>
    /// <param name="shard">The shard that is divided.</param>
    /// <param name="at">Where the new shard begins; null for the middle, which only a space sharded by hash has.</param>
    /// <inheritdoc cref="CreateSpaceAsync"/>
    public Task<ControlResult> SplitAsync(
        string space, ShardId shard, KeyPoint? at = null, IProgress<string>? progress = null, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        HandOverAsync(new SplitShard(space, shard, at), space, Run(progress, timeout, cancellation));

    /// <summary>Joins a shard with its right neighbour, whose keys move to it, and waits until it serves them.</summary>
    /// <param name="space">The space's name.</param>
    /// <param name="left">The shard that gets the keys.</param>
    /// <inheritdoc cref="CreateSpaceAsync"/>
    public Task<ControlResult> MergeAsync(
        string space, ShardId left, IProgress<string>? progress = null, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        HandOverAsync(new MergeShards(space, left), space, Run(progress, timeout, cancellation));

    /// <summary>Splits the widest shards of a hash space in the middle, one after the other, until there are as many as asked for.</summary>
    /// <param name="space">The space's name.</param>
    /// <param name="shards">How many shards there shall be.</param>
    /// <inheritdoc cref="CreateSpaceAsync"/>
    public Task<ControlResult> SplitIntoAsync(
        string space, int shards, IProgress<string>? progress = null, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        ReshardAsync(space, shards, map => map.Shards.Length >= shards ? null : new SplitShard(space, ShardChoice.Widest(map), null), Run(progress, timeout, cancellation));

    /// <summary>Merges neighbouring shards, narrowest pair first, down to the given number.</summary>
    /// <param name="space">The space's name.</param>
    /// <param name="shards">How many shards there shall be.</param>
    /// <inheritdoc cref="CreateSpaceAsync"/>
    public Task<ControlResult> MergeIntoAsync(
        string space, int shards, IProgress<string>? progress = null, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        ReshardAsync(space, shards, map => map.Shards.Length <= shards ? null : new MergeShards(space, ShardChoice.Narrowest(map)), Run(progress, timeout, cancellation));

    /// <summary>Moves the replicas or the leadership of a space's group, and waits for completion.</summary>
    /// <inheritdoc cref="CreateSpaceAsync"/>
    public async Task<ControlResult> MoveAsync(
        PlacementMove move, IProgress<string>? progress = null, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(move);
        ControlRun run = Run(progress, timeout, cancellation);
        (ConfigResult? decided, ControlResult? end) = await run.DecideAsync(new BeginMove(move, ByOperator: true)).ConfigureAwait(false);
        if (end is not null and not { Outcome: ControlOutcome.Unchanged })
        {
            return end;
        }

        return await run.UntilAsync(async () =>
        {
            GroupRecord? group = await GroupAsync(move.Group, run).ConfigureAwait(false);
            if (group is null)
            {
                return new ControlResult(ControlOutcome.Conflict, $"{move.Group} is gone");
            }

            if (group.Move is { } current && (decided is null || current.Id.Value == decided.Change))
            {
                await run.ReportAsync($"{current.Id}: {current.Move}", WaitSubject.Group, move.Group.Value).ConfigureAwait(false);
                return null;
            }

            return MoveEnd.IsReached(move, group.Configuration) ?? true
                ? new ControlResult(ControlOutcome.Done, $"{move.Group} is settled in {group.Configuration.Epoch}")
                : new ControlResult(ControlOutcome.Conflict,
                    $"the move was abandoned: the members of {move.Group} in {group.Configuration.Epoch} are not those asked for. The config leader's log says why");
        }).ConfigureAwait(false);
    }

    /// <summary>Moves the replicas of all spaces off a node, and places no new ones there. The progress names the groups from the settings, which stay.</summary>
    /// <param name="node">The node.</param>
    /// <param name="drain">False lets the node take replicas again.</param>
    /// <inheritdoc cref="CreateSpaceAsync"/>
    public async Task<ControlResult> DrainAsync(
        NodeId node, bool drain = true, IProgress<string>? progress = null, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        ControlRun run = Run(progress, timeout, cancellation);
        (_, ControlResult? end) = await run.DecideAsync(new DrainNode(node, drain)).ConfigureAwait(false);
        if (!drain || end is not null and not { Outcome: ControlOutcome.Unchanged })
        {
            return end ?? new ControlResult(ControlOutcome.Done, $"{node} may be given replicas again");
        }

        return await run.UntilAsync(async () =>
        {
            NodesAnswer nodes = await run.AskAsync<NodesAnswer>(new AskNodes()).ConfigureAwait(false);
            NodeAnswer? drained = nodes.Nodes.FirstOrDefault(answer => answer.Node.Node == node);
            if (drained is null or { Node.Draining: false })
            {
                return new ControlResult(ControlOutcome.Conflict, $"the drain was cancelled: {node} is not being drained any more");
            }

            if (drained.Replicas == 0)
            {
                if (progress is not null && drained.Node.AbsentSince is null)
                {
                    await ReportStayingAsync(node, run).ConfigureAwait(false);
                }

                return end ?? new ControlResult(ControlOutcome.Done, $"{node} holds no replica of any space");
            }

            await run.ReportAsync($"{node}: {Count(drained.Replicas, "replica")} left", WaitSubject.Node, node.Value).ConfigureAwait(false);
            return null;
        }).ConfigureAwait(false);
    }

    /// <summary>
    /// Takes a node out of the cluster: drains it, replaces it in the groups of the settings, waits until it has stopped, and frees its name and address.
    /// Only the steps that have begun continue after a timeout, so repeat the call. A removed node that starts again rejoins as drained.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="force">Give up what only a dead node may have: writes to causal spaces, and groups of the settings of which no replica answers.</param>
    /// <inheritdoc cref="CreateSpaceAsync"/>
    public Task<ControlResult> RemoveNodeAsync(
        NodeId node, bool force = false, IProgress<string>? progress = null, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        new NodeRemoval(client, node, force, Run(progress, timeout, cancellation)).RunAsync();

    /// <summary>All nodes as the config group knows them, except the removed ones.</summary>
    internal async Task<ImmutableArray<NodeAnswer>> NodesAsync(CancellationToken cancellation = default) =>
        (await NodesWithRemovedAsync(cancellation).ConfigureAwait(false)).RemoveAll(answer => answer.Node.IsRemoved);

    /// <summary>All spaces.</summary>
    public async Task<ImmutableArray<SpaceSummary>> SpacesAsync(CancellationToken cancellation = default) =>
        (await Run(null, null, cancellation).AskAsync<SpacesAnswer>(new AskSpaces()).ConfigureAwait(false)).Spaces;

    /// <summary>A space with its map, its groups and what is under way in it; null when there is none of that name.</summary>
    public async Task<SpaceView?> DescribeAsync(string space, CancellationToken cancellation = default)
    {
        ControlRun run = Run(null, null, cancellation);
        SpaceAnswer answer = await run.AskAsync<SpaceAnswer>(new AskSpace(space, default)).ConfigureAwait(false);
        if (answer is not { Summary: { } summary, Map: { } map })
        {
            return null;
        }

        ImmutableArray<GroupRecord> groups = await GroupsAsync(space, run).ConfigureAwait(false);
        ImmutableArray<Handoff> handoffs = (await run.AskAsync<HandoffsAnswer>(new AskHandoffs()).ConfigureAwait(false)).Handoffs;
        return new SpaceView(summary, map, groups, [.. handoffs.Where(handoff => handoff.Space == map.Space)]);
    }

    /// <summary>One group that the config group made; null when it knows none of that id.</summary>
    public Task<GroupRecord?> GroupAsync(GroupId group, CancellationToken cancellation = default) => GroupAsync(group, Run(null, null, cancellation));

    /// <summary>Gives a node a replica of a causal space. A former member brings back the updates that only its disk has.</summary>
    public Task<ControlResult> AddCausalMemberAsync(
        string space, NodeId node, IProgress<string>? progress = null, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        new CausalControl(client, space, Run(progress, timeout, cancellation)).ChangeAsync(node, CausalMemberChange.Add);

    /// <summary>Removes a member of a causal space once it has passed its updates on.</summary>
    /// <param name="force">Do not wait for it. Updates that only it has stay on its disk, and reach the space only if it is added again.</param>
    public Task<ControlResult> RemoveCausalMemberAsync(
        string space, NodeId node, bool force = false, IProgress<string>? progress = null, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        new CausalControl(client, space, Run(progress, timeout, cancellation)).ChangeAsync(node, force ? CausalMemberChange.Remove : CausalMemberChange.Leave);

    internal async Task<ImmutableArray<NodeAnswer>> NodesWithRemovedAsync(CancellationToken cancellation) =>
        (await Run(null, null, cancellation).AskAsync<NodesAnswer>(new AskNodes()).ConfigureAwait(false)).Nodes;

    internal Task<RemovalPlan> PlanRemovalAsync(NodeId node, bool force, CancellationToken cancellation) =>
        new NodeRemoval(client, node, force, Run(null, null, cancellation)).PlanAsync();

    private static async Task<GroupRecord?> GroupAsync(GroupId group, ControlRun run)
    {
        GroupsAnswer answer = await run.AskAsync<GroupsAnswer>(new AskGroups("", group, 1)).ConfigureAwait(false);
        return answer.Groups.FirstOrDefault(candidate => candidate.Group == group);
    }

    private static async Task<ImmutableArray<GroupRecord>> GroupsAsync(string space, ControlRun run)
    {
        const int PageGroups = 1000;
        var groups = ImmutableArray.CreateBuilder<GroupRecord>();
        GroupId from = default;
        while (true)
        {
            GroupsAnswer page = await run.AskAsync<GroupsAnswer>(new AskGroups(space, from, PageGroups)).ConfigureAwait(false);
            groups.AddRange(page.Groups);
            if (!page.More || page.Groups.IsEmpty)
            {
                return groups.ToImmutable();
            }

            from = new GroupId(page.Groups[^1].Group.Value + 1);
        }
    }

    /// <summary>Has a split or a merge decided, and waits until its keys belong to their new group.</summary>
    private static async Task<ControlResult> HandOverAsync(ConfigCommand command, string space, ControlRun run)
    {
        ShardMapVersion before = (await run.AskAsync<SpaceAnswer>(new AskSpace(space, default)).ConfigureAwait(false)).Summary?.Version ?? default;
        (ConfigResult? decided, ControlResult? end) = await run.DecideAsync(command).ConfigureAwait(false);
        if (decided is null)
        {
            return end!;
        }

        var id = new HandoffId(decided.Change);
        run.Report($"{id} decided");
        Handoff? seen = null;
        return await run.UntilAsync(async () =>
        {
            HandoffsAnswer handoffs = await run.AskAsync<HandoffsAnswer>(new AskHandoffs()).ConfigureAwait(false);
            Handoff? handoff = handoffs.Handoffs.FirstOrDefault(candidate => candidate.Id == id);
            seen = handoff ?? seen;
            if (handoff is { Stage: < HandoffStage.Releasing })
            {
                string step = $"{id} {handoff.Stage.ToString().ToLowerInvariant()}: {handoff.Range} from {handoff.Giver} to {handoff.Taker}";
                await run.ReportAsync(step, WaitSubject.Handoff, id.Value).ConfigureAwait(false);
                return null;
            }

            ShardMapVersion now = (await run.AskAsync<SpaceAnswer>(new AskSpace(space, default)).ConfigureAwait(false)).Summary?.Version ?? default;
            bool isPublished = handoff is not null || (seen is not null ? now >= seen.Version : now > before);
            return isPublished
                ? new ControlResult(ControlOutcome.Done, seen is null ? $"{id} is over in {now}" : $"{seen.Range} belongs to {seen.TakerShard} ({seen.Taker}) since {seen.Version}")
                : new ControlResult(ControlOutcome.Conflict, $"{id} was given up; the map is {now}. It needs a machine that can be partitioned, and groups that have a leader and all their promised copies");
        }).ConfigureAwait(false);
    }

    private static async Task<ControlResult> ReshardAsync(string space, int shards, Func<ShardMap, ConfigCommand?> choose, ControlRun run)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(shards, 1);
        for (int steps = 0; ; steps++)
        {
            // Asked first, so that a step which ends in between shows in the map.
            HandoffsAnswer pending = await run.AskAsync<HandoffsAnswer>(new AskHandoffs()).ConfigureAwait(false);
            SpaceAnswer answer = await run.AskAsync<SpaceAnswer>(new AskSpace(space, default)).ConfigureAwait(false);
            if (answer.Map is not { } map)
            {
                return new ControlResult(ControlOutcome.Refused, answer.Summary is null ? $"there is no space '{space}'" : CausalSpaceRecord.LacksOrder(space));
            }

            // The step of an earlier call counts too.
            if (pending.Handoffs.FirstOrDefault(each => each.Space == map.Space && each.Version > map.Version) is { } earlier)
            {
                if (run.IsOver)
                {
                    return new ControlResult(ControlOutcome.Conflict, $"timed out waiting; {earlier.Id} is still under way in '{space}'");
                }

                await run.ReportAsync($"{earlier.Id} is under way", WaitSubject.Handoff, earlier.Id.Value).ConfigureAwait(false);
                await run.PauseAsync().ConfigureAwait(false);
                continue;
            }

            run.Report($"{Count(map.Shards.Length, "shard")} in {map.Version}");
            if (choose(map) is not { } step)
            {
                return new ControlResult(steps == 0 ? ControlOutcome.Unchanged : ControlOutcome.Done, $"'{space}' has {Count(map.Shards.Length, "shard")} in {map.Version}");
            }

            ControlResult end = await HandOverAsync(step, space, run).ConfigureAwait(false);
            if (!end.IsSo)
            {
                string rest = end.Outcome == ControlOutcome.UnderWay ? ". Only this step continues: repeat the call for the others" : "";
                return end with { Detail = $"{end.Detail} ('{space}' had {Count(map.Shards.Length, "shard")}, not {shards}){rest}" };
            }
        }
    }

    /// <summary>Names the replicas that a drain does not move. Only their node knows them.</summary>
    private async Task ReportStayingAsync(NodeId node, ControlRun run)
    {
        NodeStatus? status = (await client.SurveyAsync(TimeSpan.FromSeconds(2), run.Cancellation).ConfigureAwait(false)).Find(report => report.Status?.Node == node)?.Status;
        foreach (GroupStatus group in status?.Groups.Concat(status.Leaderless).Where(group => group.Drain != DrainRule.Automatic) ?? [])
        {
            string command = group.Drain == DrainRule.NeedsKeyChange ? "keys replace" : $"members {group.Group.Value} replace";
            run.Report($"{node} stays a member of group '{group.Name}'; before you turn it off for good, see 'actorphysics {command}'");
        }
    }

    private ControlRun Run(IProgress<string>? progress, TimeSpan? timeout, CancellationToken cancellation) =>
        new(client, timeout ?? DefaultTimeout, progress, cancellation);

    internal static string Count(int number, string what) => $"{number} {what}{(number == 1 ? "" : "s")}";
}

/// <summary>A space as the config group knows it.</summary>
/// <param name="Groups">Its groups in the order of their ids, those also that are being founded or retired.</param>
/// <param name="Handoffs">What is under way.</param>
public sealed record SpaceView(SpaceSummary Summary, ShardMap Map, ImmutableArray<GroupRecord> Groups, ImmutableArray<Handoff> Handoffs);
