using ActorPhysics.Client.Connections;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Recovery;

/// <summary>
/// Recovers a group that has permanently lost its quorum, from one surviving replica. Committed entries that the survivor lacks are lost. Also
/// ends a halt of the group: it quarantines a command, or accepts other results. Thread-safe.
/// </summary>
/// <param name="client">The connection to the cluster; one node that answers is enough.</param>
/// <param name="group">Which group.</param>
public sealed class RecoveryClient(ActorPhysicsClient client, GroupId group)
{
    private static readonly TimeSpan AnswerPatience = TimeSpan.FromSeconds(2);

    /// <summary>Lists the surviving replicas. Changes nothing.</summary>
    public async Task<RecoverySurvey> SurveyAsync(CancellationToken cancellation = default)
    {
        bool ShowSurvivor(List<NodeReport> reports) => RecoverySurvey.Of(group, reports).Best is not null;
        return RecoverySurvey.Of(group, await client.SurveyAsync(AnswerPatience, ShowSurvivor, cancellation).ConfigureAwait(false));
    }

    /// <summary>Reports the entries that recovery from this survivor puts at risk. Changes nothing.</summary>
    /// <exception cref="RequestRefusedException">The group has a leader, or the replica has changed since the survey.</exception>
    public Task<RecoveryPlan> PlanAsync(RecoverySurvey survey, Survivor survivor, CancellationToken cancellation = default) =>
        OrderAsync(survey, survivor, isDryRun: true, cancellation);

    /// <summary>
    /// Starts a new incarnation of the group, with the survivor's node as its only member. Add members afterwards. Old replicas retire when they
    /// learn of it.
    /// </summary>
    /// <exception cref="RequestRefusedException">The survivor's node refused; nothing was changed.</exception>
    public Task<RecoveryPlan> RecoverAcceptingLossAsync(RecoverySurvey survey, Survivor survivor, CancellationToken cancellation = default) =>
        OrderAsync(survey, survivor, isDryRun: false, cancellation);

    /// <summary>
    /// Quarantines the command at which every replica of the group has halted: the log records that all refuse it, and each rebuilds its state without it.
    /// The other commands of the entry are applied. Calling it again is harmless. See docs/operations/halted-replicas.md.
    /// </summary>
    /// <param name="entry">The entry that the halt message names.</param>
    /// <param name="acceptLoss">Go on although the entry may have been applied and acknowledged before a restart, or by a former member.</param>
    /// <param name="timeout"><see cref="ClientOptions.RequestTimeout"/> by default.</param>
    /// <param name="cancellation">Ends the wait. A quarantine that was begun stays pending until the next call.</param>
    /// <returns>The command's place in the entry.</returns>
    /// <exception cref="RequestRefusedException">A replica applied the entry, or that cannot be ruled out.</exception>
    /// <exception cref="OutcomeUnknownException">The quarantine was begun and did not finish in time: call again.</exception>
    public async Task<EntryOrdinal> QuarantineAsync(LogIndex entry, bool acceptLoss = false, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        var deadline = new TimeLimit(client.Options.Clock, timeout ?? client.Options.RequestTimeout);
        ReplicaSurvey survey = await BeginSurveyAsync(entry, deadline, cancellation).ConfigureAwait(false);
        return await new QuarantineRun(survey, group, entry, acceptLoss, client.Options.Clock).RunAsync(deadline.Remaining, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Lets a group go on although every replica computes other results or effects than its log records. Callers may have been told otherwise, and the new
    /// effects are delivered. It covers the whole log so far. Calling it again is harmless. See docs/operations/halted-replicas.md.
    /// </summary>
    /// <param name="entry">The entry that the halt message names.</param>
    /// <param name="force">Go on although a member that does not answer, or is halted at a command, may hold the state that agrees with the log.</param>
    /// <param name="timeout"><see cref="ClientOptions.RequestTimeout"/> by default.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <returns>The node whose state all replicas take.</returns>
    /// <exception cref="RequestRefusedException">A replica agrees with the log, or none differs in that entry.</exception>
    /// <exception cref="OutcomeUnknownException">The order was sent and not seen in the log in time: call again.</exception>
    public async Task<NodeId> AcceptResultsAsync(LogIndex entry, bool force = false, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        var deadline = new TimeLimit(client.Options.Clock, timeout ?? client.Options.RequestTimeout);
        ReplicaSurvey survey = await BeginSurveyAsync(entry, deadline, cancellation).ConfigureAwait(false);
        return await new AcceptanceRun(survey, group, entry, force, client.Options.Clock).RunAsync(deadline.Remaining, cancellation).ConfigureAwait(false);
    }

    private async Task<ReplicaSurvey> BeginSurveyAsync(LogIndex entry, TimeLimit deadline, CancellationToken cancellation)
    {
        Dictionary<NodeId, NodeAddress> addresses;
        while ((addresses = await FindNodesAsync(cancellation).ConfigureAwait(false)).Count == 0 && !deadline.IsPast)
        {
            await Task.Delay(ReplicaSurvey.PollInterval, client.Options.Clock, cancellation).ConfigureAwait(false);
        }

        return new ReplicaSurvey(AskAsync, entry, addresses.Keys);

        Task<ReadOnlyMemory<byte>> AskAsync(NodeId node, byte[] order, TimeSpan patience, CancellationToken token) => addresses.TryGetValue(node, out NodeAddress known)
            ? client.OrderAsync(known, RequestKind.Quarantine, group, order, patience, token)
            : throw new DialException("Its address is unknown.");
    }

    private async Task<Dictionary<NodeId, NodeAddress>> FindNodesAsync(CancellationToken cancellation)
    {
        var addresses = new Dictionary<NodeId, NodeAddress>();
        foreach (NodeReport report in await client.SurveyAsync(AnswerPatience, cancellation).ConfigureAwait(false))
        {
            if (report.Status is not { } status)
            {
                continue;
            }

            addresses[status.Node] = report.Address;
            foreach (ClusterNodeStatus other in status.Nodes)
            {
                if (NodeAddress.TryParse(other.Address, out NodeAddress? address))
                {
                    addresses.TryAdd(other.Node, address.Value);
                }
            }
        }

        return addresses;
    }

    private async Task<RecoveryPlan> OrderAsync(RecoverySurvey survey, Survivor survivor, bool isDryRun, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(survey);
        ArgumentNullException.ThrowIfNull(survivor);
        if (survey.Conflict is { } conflict)
        {
            throw new RequestRefusedException(ResponseOutcome.Refused, conflict);
        }

        var order = new RecoverGroupOperation(
            survivor.Group.Incarnation, survivor.Replica.Replica, survivor.Tail, survey.HighestConfigEpoch, isDryRun, AcceptsLoss: !isDryRun);
        ReadOnlyMemory<byte> result;
        try
        {
            result = await client.OrderAsync(
                survivor.Address, RequestKind.RecoverGroup, group, order.Encode(), client.Options.RequestTimeout, cancellation).ConfigureAwait(false);
        }
        catch (DialException trouble)
        {
            throw new RequestRefusedException(ResponseOutcome.Unavailable, trouble.Message);
        }

        return RecoveryPlan.TryDecode(result.Span, out RecoveryPlan? plan)
            ? plan
            : throw new RequestRefusedException(ResponseOutcome.BadRequest, $"the answer of {survivor.NodeName} is malformed");
    }
}
