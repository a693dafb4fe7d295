using ActorPhysics.Entities.Activities;
using ActorPhysics.Entities.Events;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Http.Dashboard.Application;

/// <summary>The recent calls of all nodes, added up. It names each node whose calls are missing.</summary>
internal sealed class ActivitySurvey(NodeActivity[] reports, string[] gaps)
{
    public int CountedNodes => reports.Count(report => report.IsMeasured);

    public string[] Gaps => gaps;

    /// <summary>The failed calls, attempts at destinations and requests together.</summary>
    public long Failures => Requests.SelectMany(request => request.Steps).Sum(step => step.Failed)
        + CountOf(reports.SelectMany(report => report.Deliveries.Concat(report.FailedRequests)), EndKind.Failed);

    private IEnumerable<RequestActivity> Requests => reports.SelectMany(report => report.Requests);

    public static async Task<ActivitySurvey> ReadAsync(ClusterSource source, ClusterPoll poll)
    {
        (NodeActivity? Report, string? Gap)[] answers = await Task.WhenAll(poll.Nodes.Select(node => AskAsync(source, node))).ConfigureAwait(false);
        return new ActivitySurvey(
            [.. answers.Select(answer => answer.Report).OfType<NodeActivity>()], [.. answers.Select(answer => answer.Gap).OfType<string>()]);
    }

    /// <param name="type">Null for all types.</param>
    /// <param name="request">Null for all requests.</param>
    public (CallSummary Total, CallFigures[] Steps) Select(string? type, string? request)
    {
        CallTally[] steps = StepsOf(Requests.Where(each => each.Type == (type ?? each.Type) && each.Request == (request ?? each.Request)));
        return (SummaryOf(steps), [.. steps.Select(FiguresOf)]);
    }

    public RequestPanelRow[] ListRequests() =>
    [
        .. from each in Requests.OrderBy(each => each.Type, StringComparer.Ordinal).ThenBy(each => each.Request, StringComparer.Ordinal)
           group each by (each.Type, each.Request) into same
           let steps = StepsOf(same)
           select new RequestPanelRow(same.Key.Type, same.Key.Request, SummaryOf(steps), [.. steps.Select(CallTallies.CountCalls)]),
    ];

    public BusyRow[] ListBusiest() =>
        [.. RecentCalls.Rank(reports.SelectMany(report => report.Busiest)).Select(busy => new BusyRow(StoredText.NameOf(busy.Key.Span), busy.Calls))];

    /// <param name="showsData">Whether the viewer may see ids and the texts of errors.</param>
    public ConsumerRow[] ListConsumers(bool showsData) =>
    [
        .. ConsumerReports.Worst(reports.SelectMany(report => report.Consumers))
            .Select(consumer => RowOf(consumer, showsData))
            .OrderByDescending(row => row.LagSeconds)
            .ThenBy(row => row.Name, StringComparer.Ordinal),
    ];

    public SetAsideRow[] ListSetAside() =>
    [
        .. reports.SelectMany(report => report.SetAside)
            .Select(work => new SetAsideRow(StoredText.NameOf(work.Entity.Span), work.Description))
            .Distinct(),
    ];

    public DeliveryRow[] ListDeliveries() =>
    [
        .. reports.SelectMany(report => report.Deliveries)
            .GroupBy(ends => ends.Destination, StringComparer.Ordinal)
            .OrderBy(same => same.Key, StringComparer.Ordinal)
            .Select(same => new DeliveryRow(
                same.Key,
                CountOf(same, EndKind.Done),
                CountOf(same, EndKind.Refused),
                CountOf(same, EndKind.Postponed),
                CausesOf(same))),
    ];

    public CauseRow[] ListFailedRequests() => CausesOf(reports.SelectMany(report => report.FailedRequests));

    private static long CountOf(IEnumerable<EndCount> ends, EndKind kind) =>
        ends.Where(each => each.Kind == kind).Sum(each => each.Count);

    private static CauseRow[] CausesOf(IEnumerable<EndCount> ends) =>
    [
        .. ends.Where(each => each.Kind == EndKind.Failed)
            .GroupBy(each => each.Cause, StringComparer.Ordinal)
            .Select(same => new CauseRow(same.Key, same.Sum(each => each.Count), same.Min(each => each.IdleMs) / 1000))
            .OrderByDescending(row => row.Count)
            .ThenBy(row => row.Cause, StringComparer.Ordinal),
    ];

    private static ConsumerRow RowOf(ConsumerActivity report, bool showsData)
    {
        bool showsTrouble = showsData && report.ErrorType.Length > 0;
        return new ConsumerRow(
            report.Type,
            report.Name,
            ConsumerId.Of(report).Kind,
            report.LagMs / 1000,
            report.HasFailed,
            report.IsStalled,
            showsTrouble ? $"{report.ErrorType}: {report.Error}" : report.ErrorType,
            showsTrouble && report.Event is { } open ? new StuckEvent(new EntityName(report.Type, open.Id), open.Number) : null);
    }

    private static async Task<(NodeActivity? Report, string? Gap)> AskAsync(ClusterSource source, PolledNode node)
    {
        string name = node.Name;
        if (node.Status is null)
        {
            return (null, $"{name} does not answer");
        }

        PeerAnswer answer = await source.AskAsync(node.Node, default, RequestKind.EntityActivity, operation: default).ConfigureAwait(false);
        if (answer.IsDone && GeneratedMessages.TryParse(NodeActivity.Parser, answer.Result.Span, out NodeActivity? report))
        {
            return (report, report.IsMeasured ? null : $"{name} has its metrics turned off");
        }

        return (null, $"{name}: {answer.Detail}");
    }

    /// <summary>Oldest first.</summary>
    private static CallTally[] StepsOf(IEnumerable<RequestActivity> requests)
    {
        ILookup<uint, CallTally> byAge = requests.SelectMany(request => request.Steps).ToLookup(step => step.Age);
        return [.. Enumerable.Range(0, RecentCalls.Steps).Reverse().Select(age => CallTallies.Sum(byAge[(uint)age]))];
    }

    private static CallFigures FiguresOf(CallTally tally) => new(
        tally.Done,
        tally.Refused,
        tally.Failed,
        tally.Conflicts,
        tally.QuantileMs(0.5),
        tally.QuantileMs(0.99),
        tally.LargestStateBytes > 0 ? tally.LargestStateBytes : null);

    private CallSummary SummaryOf(CallTally[] steps)
    {
        double newestMs = reports.Where(report => report.IsMeasured).Select(report => (double)report.NewestStepMs).DefaultIfEmpty().Average();
        double seconds = ((RecentCalls.MinuteAge * RecentCalls.StepMs) + newestMs) / 1000;
        long calls = steps.TakeLast(RecentCalls.MinuteAge + 1).Sum(CallTallies.CountCalls);
        return new CallSummary(calls / seconds, FiguresOf(CallTallies.Sum(steps)));
    }
}
