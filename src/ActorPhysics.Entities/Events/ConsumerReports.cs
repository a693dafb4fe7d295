using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Events;

/// <summary>The consumers and projections that a node knows: those of its own client, and those that other clients report. Thread-safe.</summary>
internal sealed class ConsumerReports(EntityCaller own)
{
    private const int MaxBytes = 1024 * 1024;
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(20);

    private readonly List<(ReadActivity Report, long ArrivedAt)> _reports = [];

    /// <summary>Of each consumer that several processes report, the report that tells most about its trouble.</summary>
    public static IEnumerable<ConsumerActivity> Worst(IEnumerable<ConsumerActivity> reports) => reports
        .OrderByDescending(report => (report.IsStalled, report.Event is not null, report.HasFailed, report.LagMs))
        .DistinctBy(ConsumerId.Of);

    /// <summary>The event and the error, on one line.</summary>
    public static string DescribeTrouble(ConsumerActivity report)
    {
        string at = report.Event is { } open ? $" at event {open.Number} of '{open.Id}' ({(open.Name is "" ? "its erasure" : open.Name)})" : "";
        return OneLine(report.ErrorType is "" ? at : $"{at}: {report.ErrorType}: {report.Error}");
    }

    public static NodeProblem AbsenceOf(ConsumerId id)
    {
        string text = OneLine($"no process runs the {id}; start it, or run 'actorphysics entities retire-consumer' if it is no longer wanted");
        return new NodeProblem(text, BlocksReadiness: false) { Stall = text };
    }

    public void Add(ReadActivity report)
    {
        ConsumerGauges.Watch(this, Read);
        lock (_reports)
        {
            _reports.RemoveAll(each => each.Report.Sender == report.Sender || IsOld(each.ArrivedAt));
            if (report.Consumers.Count > 0 && _reports.Sum(each => each.Report.CalculateSize()) + report.CalculateSize() <= MaxBytes)
            {
                _reports.Add((report, own.Clock.GetTimestamp()));
            }
        }
    }

    public ConsumerActivity[] Read()
    {
        ConsumerActivity[] local = own.Consumers.Read();
        lock (_reports)
        {
            return [.. Worst(_reports.Where(each => !IsOld(each.ArrivedAt)).SelectMany(each => each.Report.Consumers).Concat(local))];
        }
    }

    /// <param name="showsData">Whether the asker may see ids and the texts of errors.</param>
    public IEnumerable<NodeProblem> FindProblems(bool showsData) =>
        from report in Read()
        where report.IsStalled
        let subject = OneLine($"the {ConsumerId.Of(report)} has stalled")
        let details = $" {report.LagMs / 1000} s behind{(showsData ? DescribeTrouble(report) : "")}"
        select new NodeProblem(subject + details, BlocksReadiness: false) { Stall = subject };

    private static string OneLine(string text) => string.Concat(text.Select(letter => char.IsControl(letter) ? ' ' : letter));

    private bool IsOld(long arrivedAt) => own.Clock.GetElapsedTime(arrivedAt) > Lifetime;
}
