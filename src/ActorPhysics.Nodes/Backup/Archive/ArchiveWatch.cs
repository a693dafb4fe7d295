using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>
/// What a node knows of continuous backup. Every node ages the last notice by itself, so an archiver that has died shows too. Used on the loop.
/// </summary>
internal sealed partial class ArchiveWatch(NodeCore node) : ITimerTarget
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    // An election or a restart may cost this much, beside the interval of points.
    private static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(1);

    private MonotonicTime _showsTrimmedLogUntil;
    private MonotonicTime? _startedAt;
    private MonotonicTime? _advancedAt;

    // Whether the last restore point was new when this node heard of it, so that its age needs no time of day.
    private bool _wasHeardAtOnce;
    private bool _isReported;
    private LogTime _reportedGap;

    public ArchiveStatus Status { get; private set; } = ArchiveStatus.Unknown;

    /// <summary>What the node tells its clients.</summary>
    public ArchiveStatus ReportedStatus => Status with { IsEncrypted = BackupKeys.FileOf(node.Options.Archive.KeyFile) is not null };

    /// <summary>Whether this node is to write the archive: it leads the config group, or the first group if there is none.</summary>
    public bool IsResponsible => !node.IsStopping && node.Replicas.Find(LeadingGroup)?.Leading is not null;

    /// <summary>
    /// Of the last restore point; the time since the node started if it knows none. A wrong clock can neither keep it from growing, nor age a backup
    /// that works.
    /// </summary>
    public TimeSpan Age
    {
        get
        {
            TimeSpan sinceNews = node.Loop.Now.Since(_advancedAt ?? _startedAt ?? node.Loop.Now);
            if (_wasHeardAtOnce || Status.Restorable == default || !node.Clock.IsAgreed)
            {
                return sinceNews;
            }

            TimeSpan byClock = ArchiveTime.Between(Status.Restorable, node.Clock.WallTime);
            return byClock > sinceNews ? byClock : sinceNews;
        }
    }

    /// <summary>Why this node could not go on with the archive if it became the leader; null if it could.</summary>
    public string? OwnTrouble { get; set; }

    /// <summary>Whether the archive had an owner when the node started. Null until the store has been asked.</summary>
    public bool? IsOwned { get; set; }

    /// <summary>All nodes word it alike, so that a cluster's health names it once.</summary>
    public IEnumerable<NodeProblem> Problems =>
        Describe() is { } problem ? [new NodeProblem($"continuous backup: {problem}", BlocksReadiness: false) { IsOfArchive = true }] : [];

    /// <summary>
    /// The point before the oldest base stays too, and has earlier entries. A full base outlasts the retention by half, for its differential ones.
    /// </summary>
    public ArchiveReach Reach
    {
        get
        {
            ArchiveSettings settings = node.Options.Archive;
            TimeSpan margin = settings.BaseInterval > ArchiveTime.MaxDistance ? settings.BaseInterval : ArchiveTime.MaxDistance;
            return new ArchiveReach
            {
                Begins = Status.OldestBase.MillisecondsSince(new LogTime((ulong)margin.TotalMilliseconds)),
                KeptMs = (ulong)((settings.Retention * 1.5) + (margin * 2)).TotalMilliseconds,
                IsWriter = IsResponsible,
            };
        }
    }

    public GroupId LeadingGroup =>
        node.Options.Config.IsOn ? node.Options.Config.Group : node.Options.Groups.Select(group => group.Id).DefaultIfEmpty().Min();

    /// <summary>A node without replicas may share the others' settings, but the archiver does not know it.</summary>
    public static bool IsWanted(NodeOptions options) => options.Archive.IsOn
        && (options.Node.TakesReplicas || options.Groups.Any(group => options.MembersOf(group).Contains(options.Node.Id)));

    public void Start()
    {
        _startedAt ??= node.Loop.Now;
        node.Loop.SetTimer(node.Loop.Now + Interval, this, tag: 0);
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        Report();
        Start();
    }

    public void Hear(BackupRequest notice)
    {
        foreach (LogMark mark in notice.Archived)
        {
            if (node.Replicas.ActorOf(mark.Group) is { ArchiveHold: { } hold } replica
                && replica.Configurations.Newest.Incarnation == mark.Incarnation)
            {
                hold.ArchivedThrough = mark.Index;
            }
        }

        ArchiveStatus heard = notice.Archive ?? Status;
        if (heard.Restorable != default && heard.Restorable != Status.Restorable)
        {
            _advancedAt = node.Loop.Now;
            _wasHeardAtOnce = heard is { Trouble: "", LastGap: not { IsOpen: true } };
        }

        if (heard.LastGap is { IsOpen: true, IsOfTrimmedLog: true })
        {
            _showsTrimmedLogUntil = node.Loop.Now + node.Options.Archive.TrimmedLogShownFor;
        }

        // An archiver that has just taken over knows nothing while the store fails.
        Status = heard.Restorable == default && heard.Trouble.Length > 0 ? heard with { Restorable = Status.Restorable } : heard;
        Report();
    }

    [LoggerMessage(1120, LogLevel.Warning, "Continuous backup: {Problem}")]
    private static partial void LogProblem(ILogger logger, string problem);

    // Whoever sees only warnings must also learn that the trouble has ended.
    [LoggerMessage(1121, LogLevel.Warning, "Continuous backup is in order again")]
    private static partial void LogRecovered(ILogger logger);

    private string? Describe()
    {
        if (Status is { NeedsAttention: false, LastGap: not { IsOpen: true } } && Age <= Tolerance + node.Options.Archive.Interval)
        {
            return OwnTrouble is null ? DescribeRecentGap() : $"{node.Id} could not take it over: {OwnTrouble.TrimEnd('.')}";
        }

        string none = Status.NeedsAttention ? "no restore point is known" : "there is no restore point yet";
        string last = Status.Restorable == default ? none
            : Age < TimeSpan.FromMinutes(1) ? "the last restore point is less than a minute old"
            : $"the last restore point is of {ArchiveTime.Text(Status.Restorable)}, {(int)Age.TotalMinutes} min ago";
        string reason = Status switch
        {
            { Trouble.Length: > 0 } => Status.Trouble.TrimEnd('.'),
            { LastGap: { IsOpen: true } gap } => $"a new base is being stored, because {gap.Reason}",
            _ when Status.Restorable == default && !ReferenceEquals(Status, ArchiveStatus.Unknown) => "the first base is being stored",
            _ => $"the leader of group {LeadingGroup.Value}, which writes the archive, has not reported",
        };
        return $"{reason}; {last}";
    }

    private string? DescribeRecentGap() => Status.LastGap is { IsOfTrimmedLog: true } gap && node.Loop.Now < _showsTrimmedLogUntil
        ? $"there is {gap}. If the store was working, raise archive.max-held-log-bytes, or give the nodes more room"
        : null;

    /// <summary>Says once that it fails, once that it works again, and once where a gap is.</summary>
    private void Report()
    {
        string? problem = Describe();
        if (problem is not null && !_isReported)
        {
            LogProblem(node.Logger, problem);
        }
        else if (problem is null && _isReported)
        {
            LogRecovered(node.Logger);
        }

        _isReported = problem is not null;
        if (Status.LastGap is { IsOpen: false } gap && gap.From != _reportedGap)
        {
            _reportedGap = gap.From;

            // A node that starts does not repeat the gaps of past days.
            if (IsResponsible && ArchiveTime.Between(gap.Until, node.Clock.WallTime) <= node.Loop.Now.Since(_startedAt ?? node.Loop.Now))
            {
                LogProblem(node.Logger, gap.ToString());
            }
        }
    }
}
