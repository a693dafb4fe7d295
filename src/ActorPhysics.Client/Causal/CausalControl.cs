using ActorPhysics.Client.Control;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Client.Causal;

/// <summary>Has the config group change a causal space, and waits until the nodes have followed.</summary>
internal sealed class CausalControl(ActorPhysicsClient client, string space, ControlRun run)
{
    public Task<ControlResult> CreateAsync(SpaceSettings settings) =>
        DecideAsync(new CreateSpace(settings), status => status.Replicas.FirstOrDefault(replica => replica.Origin == 0));

    public async Task<ControlResult> ChangeAsync(NodeId node, CausalMemberChange change)
    {
        CausalAnswer[] answers = await new CausalSurvey(client, space).CollectAsync(run.Cancellation).ConfigureAwait(false);
        long events = answers.Max(answer => answer.Report?.Events) ?? 0;
        if (change == CausalMemberChange.Leave && CausalSpaceStatus.Of(answers).LastOrDefault()?.Replicas.FirstOrDefault(replica => replica.Node == node && replica.Origin == 0) is { } absent)
        {
            return new ControlResult(ControlOutcome.Refused, $"{node} cannot pass its updates on ({absent.Problem}); --force removes it without the updates that only it has");
        }

        return await DecideAsync(
            new ChangeCausalMember(space, node, change),
            status => status.Replicas.FirstOrDefault(replica => replica.Node == node && (change != CausalMemberChange.Add || replica.Problem.Length > 0 || replica.Events < events)))
            .ConfigureAwait(false);
    }

    /// <summary>Whether no reachable node knows the space any more.</summary>
    public async Task<bool> IsGoneAsync() => await new CausalSurvey(client, space).FindAsync(answer => answer.Report is not null, run.Cancellation).ConfigureAwait(false) is null;

    /// <param name="awaited">The member that is not as the command wants it yet.</param>
    private async Task<ControlResult> DecideAsync(ConfigCommand command, Func<CausalSpaceStatus, CausalReplicaStatus?> awaited)
    {
        (_, ControlResult? end) = await run.DecideAsync(command).ConfigureAwait(false);
        return end is { IsSo: false } ? end : await run.UntilAsync(async () =>
        {
            if ((await run.AskAsync<SpaceAnswer>(new AskSpace(space, default)).ConfigureAwait(false)).Summary is not { } decided)
            {
                return new ControlResult(ControlOutcome.Conflict, $"'{space}' was deleted meanwhile");
            }

            CausalAnswer[] answers = await new CausalSurvey(client, space).CollectAsync(run.Cancellation).ConfigureAwait(false);
            CausalAnswer[] informed = Array.FindAll(answers, answer => answer.Report?.Space is { } known && known.Space == decided.Space.Value && known.Version >= decided.Version.Value);
            if (CausalSpaceStatus.Of(informed) is not [.., var status])
            {
                return null;
            }

            // An existing space is not waited for as a whole: one of its members may be away.
            if (awaited(status) is { } replica && (end is null || command is not CreateSpace))
            {
                run.Report($"waiting for {replica.Node}: {(replica.Problem.Length > 0 ? replica.Problem : "it is catching up")}");
                return null;
            }

            return end ?? new ControlResult(ControlOutcome.Done, $"causal space '{space}' has the members {string.Join(", ", status.Replicas.Select(member => member.Node))}");
        }).ConfigureAwait(false);
    }
}
