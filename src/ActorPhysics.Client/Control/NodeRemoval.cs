using ActorPhysics.Client.Membership;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Client.Control;

/// <summary>Takes a node out of the cluster. Each step follows from a fresh <see cref="RemovalPlan"/>, so a repeated call goes on where the last one ended.</summary>
internal sealed class NodeRemoval(ActorPhysicsClient client, NodeId node, bool force, ControlRun run) : IProgress<MembershipProgress>
{
    private static readonly TimeSpan SurveyTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan SurveyPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan NoticeTime = TimeSpan.FromSeconds(5);

    private bool _hasLeftCausalSpaces;

    public async Task<RemovalPlan> PlanAsync()
    {
        NodesAnswer nodes = await run.AskAsync<NodesAnswer>(new AskNodes()).ConfigureAwait(false);
        List<NodeReport> reports = await client
            .SurveyAsync(SurveyTimeout, answers => answers.Exists(answer => answer.Status is not null), run.Cancellation).ConfigureAwait(false);
        return new RemovalPlan(node, force, nodes.Nodes, reports);
    }

    public async Task<ControlResult> RunAsync()
    {
        RemovalPlan plan = await PlanAsync().ConfigureAwait(false);
        if (plan.Record is { IsRemoved: true, Draining: true })
        {
            return new ControlResult(ControlOutcome.Unchanged, $"{node} is removed already");
        }

        if (plan.Refusal is { } refusal)
        {
            return new ControlResult(ControlOutcome.Refused, refusal);
        }

        return (plan.Record is null ? null : await TryDecideAsync(new DrainNode(node, Drain: true)).ConfigureAwait(false))
            ?? await run.UntilAsync(StepAsync, afterTimeout: $"the drain continues, but {node} is not removed until you repeat the command").ConfigureAwait(false);
    }

    void IProgress<MembershipProgress>.Report(MembershipProgress value) => run.Report(value.Text);

    private async Task<ControlResult?> StepAsync()
    {
        RemovalPlan plan = await PlanAsync().ConfigureAwait(false);
        switch (plan)
        {
            case { Record.Draining: false }:
                return new ControlResult(ControlOutcome.Conflict, $"the removal was cancelled: {node} is not being drained any more");
            case { Changes: [var change, ..] }:
                return await ChangeAsync(change).ConfigureAwait(false);
            case var _ when (plan.Refusal ?? plan.Obstacle) is { } obstacle:
                run.Report($"waits: {obstacle}");
                break;
            case { Replicas: > 0, IsRunning: false } when force && !_hasLeftCausalSpaces:
                return await LeaveCausalSpacesAsync().ConfigureAwait(false);
            case { Replicas: > 0 }:
                await run.ReportAsync($"{node}: {ControlClient.Count(plan.Replicas, "replica")} left", WaitSubject.Node, node.Value).ConfigureAwait(false);
                break;
            case { IsRunning: true }:
                run.Report($"waits: {node} holds nothing any more; stop it if it still runs");
                break;
            default:
                // A node that had never reported could not be drained before.
                return await TryDecideAsync(NodeTombstone.For(node)).ConfigureAwait(false)
                    ?? await TryDecideAsync(new DrainNode(node, Drain: true)).ConfigureAwait(false)
                    ?? await UntilForgottenAsync().ConfigureAwait(false);
        }

        await Task.Delay(SurveyPause, client.Options.Clock, run.Cancellation).ConfigureAwait(false);
        return null;
    }

    private async Task<ControlResult?> ChangeAsync(RemovalPlan.MemberChange change)
    {
        run.Report(change.Text);
        MembershipResult result = await new MembershipClient(client, change.Group).ChangeAsync(change.Planner, this, run.Remaining, run.Cancellation).ConfigureAwait(false);
        return result.Outcome == MembershipOutcome.Refused ? new ControlResult(ControlOutcome.Refused, $"{node} is being drained, and stays in group {change.Group.Value}: {result.Detail}") : null;
    }

    private async Task<ControlResult?> LeaveCausalSpacesAsync()
    {
        foreach (SpaceSummary space in (await run.AskAsync<SpacesAnswer>(new AskSpaces()).ConfigureAwait(false)).Spaces.Where(space => space.Settings.Mode == SpaceMode.Causal))
        {
            if (await TryDecideAsync(new ChangeCausalMember(space.Settings.Name, node, CausalMemberChange.Remove)).ConfigureAwait(false) is { } failure)
            {
                return failure;
            }
        }

        _hasLeftCausalSpaces = true;
        return null;
    }

    /// <summary>Nodes hear of it with their next report. Those that send none, or run an earlier release, do not.</summary>
    private async Task<ControlResult> UntilForgottenAsync()
    {
        var limit = new TimeLimit(client.Options.Clock, NoticeTime);
        while (true)
        {
            List<NodeReport> reports = await client.SurveyAsync(operation: default, ConfigGroupAccess.NoGroup, SurveyTimeout, run.Cancellation).ConfigureAwait(false);
            NodeId[] unaware = [.. reports.Where(report => report.Status?.Nodes.Any(known => known.Node == node) == true).Select(report => report.Status!.Node)];
            if (unaware.Length == 0 || limit.IsPast)
            {
                return new ControlResult(ControlOutcome.Done, $"{node} is removed{(unaware.Length == 0 ? "" : $", but still listed by {string.Join(", ", unaware)}")}");
            }

            await run.PauseAsync().ConfigureAwait(false);
        }
    }

    /// <returns>Null on success.</returns>
    private async Task<ControlResult?> TryDecideAsync(ConfigCommand command) => (await run.DecideAsync(command).ConfigureAwait(false)).End is { IsSo: false } failure ? failure : null;
}
