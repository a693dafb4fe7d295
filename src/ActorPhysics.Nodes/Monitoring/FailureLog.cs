using ActorPhysics.Core.Outbox;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protos.Entities;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>
/// Logs the first failure of each subject and kind at once, and those that follow as one line a minute with their count. After a minute without one,
/// the next counts as the first again. Used on the loop.
/// </summary>
internal sealed partial class FailureLog(IEventLoop loop, ILogger logger) : IFailureLog
{
    /// <summary>The pairs of subject and kind that are told apart. Any more share one count.</summary>
    public const int MaxTopics = 256;

    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private const int MaxDetailLength = 1000;

    private readonly Dictionary<Topic, Repeats> _topics = [];

    /// <summary>Hears every failure, also those that are only counted.</summary>
    public Action<ReportedFailure>? Listener { get; init; }

    /// <summary>Null if the node has no metrics.</summary>
    public DeliveryMeter? Deliveries { get; init; }

    public void Report(string subject, string kind, string detail, Exception? fault) =>
        Add(new Topic(subject, kind, IsGivenUp: false), detail, fault);

    public void ReportDelivery(string queue, string kind, string detail, Exception? fault)
    {
        Deliveries?.Count(queue, EndKind.Failed, kind);
        Report($"Delivery to '{queue}'", kind, detail, fault);
    }

    /// <summary>
    /// The reason of a call may quote the other system, so it stays in the dead letter, which an erasure reaches.
    /// </summary>
    public void ReportGivenUp(string queue, string item, string reason) =>
        Add(
            new Topic(queue, Kind: "", IsGivenUp: true), OwedQueues.IsOfEntities(queue) ? $"{item}: {reason}" : item,
            fault: null);

    private void Add(Topic topic, string detail, Exception? fault)
    {
        Listener?.Invoke(new ReportedFailure(topic.Subject, detail, fault, topic.IsGivenUp));
        if (_topics.Count >= MaxTopics && !_topics.ContainsKey(topic))
        {
            detail = $"{topic.Subject}: {detail}";
            topic = new Topic(topic.IsGivenUp ? "other queues" : "Other work", "various", topic.IsGivenUp);
        }

        detail = detail.Length > MaxDetailLength ? detail[..MaxDetailLength] : detail;
        if (_topics.TryGetValue(topic, out Repeats? repeats))
        {
            repeats.Count++;
            repeats.Latest = detail;
            return;
        }

        if (topic.IsGivenUp)
        {
            LogGivenUp(logger, topic.Subject, detail);
        }
        else
        {
            LogFailure(logger, fault, topic.Subject, topic.Kind, detail);
        }

        _topics.Add(topic, repeats = new Repeats(this, topic));
        loop.SetTimer(loop.Now + Interval, repeats, tag: 0);
    }

    private void Summarize(Topic topic, Repeats repeats)
    {
        if (repeats.Count == 0)
        {
            _topics.Remove(topic);
            return;
        }

        if (topic.IsGivenUp)
        {
            LogMoreGivenUp(logger, repeats.Count, topic.Subject, repeats.Latest);
        }
        else
        {
            LogMoreFailures(logger, topic.Subject, repeats.Count, topic.Kind, repeats.Latest);
        }

        repeats.Count = 0;
        loop.SetTimer(loop.Now + Interval, repeats, tag: 0);
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Subject} failed ({Kind}): {Detail}")]
    private static partial void LogFailure(ILogger logger, Exception? fault, string subject, string kind, string detail);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Subject} failed {Count} more time(s) in the last minute ({Kind}). The latest: {Detail}")]
    private static partial void LogMoreFailures(ILogger logger, string subject, long count, string kind, string detail);

    [LoggerMessage(Level = LogLevel.Warning, Message = "An item of '{Queue}' was given up, and 'actorphysics outbox --dead' lists it: {Detail}")]
    private static partial void LogGivenUp(ILogger logger, string queue, string detail);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Count} more item(s) of '{Queue}' were given up in the last minute. The latest: {Detail}")]
    private static partial void LogMoreGivenUp(ILogger logger, long count, string queue, string detail);

    private readonly record struct Topic(string Subject, string Kind, bool IsGivenUp);

    /// <summary>The failures of a topic since its last line.</summary>
    private sealed class Repeats(FailureLog log, Topic topic) : ITimerTarget
    {
        public long Count { get; set; }

        public string Latest { get; set; } = "";

        public void TimerFired(TimerHandle timer, ulong tag) => log.Summarize(topic, this);
    }
}

/// <param name="Subject">What failed, or the queue of an item that was given up.</param>
internal sealed record ReportedFailure(string Subject, string Detail, Exception? Fault, bool IsGivenUp);
