using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Backup;

/// <summary>One attempt to capture all groups at one instant. docs/design/backup.md says why the steps give that.</summary>
internal sealed class ClusterCut(ActorPhysicsClient client, CancellationToken cancellation)
{
    private const int MaxNamedGroups = 5;
    private const int ChunkBytes = 64 * 1024;
    private static readonly TimeSpan SurveyTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(15);

    // A restore point is tried again soon, and must not wait long for a node that hangs.
    private static readonly TimeSpan PointTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan NoticeTimeout = TimeSpan.FromSeconds(1);

    private readonly ulong _id = client.Options.Runtime.NextId();
    private readonly SortedDictionary<GroupId, (NodeAddress Node, BackupGroup Group)> _sources = [];
    private readonly ConcurrentQueue<string> _troubles = new();
    private readonly CausalExport _causal = new(client, cancellation);
    private readonly Dictionary<GroupId, ReadOnlyMemory<byte>> _byzantine = [];
    private NodeAddress[] _nodes = [];
    private BackupManifest[] _answers = [];

    /// <summary>Why the attempt failed.</summary>
    public string Trouble => string.Join(' ', _troubles.Reverse());

    public SpaceSelection Spaces { get; init; } = SpaceSelection.All;

    /// <summary>Whether the cut is for a restore point, so that nodes capture no states.</summary>
    public bool PositionsOnly { get; init; }

    public bool HasPaused { get; private set; }

    /// <summary>Whether some node has heard of a restore point since it started. No copy of a disk has.</summary>
    public bool KnowsArchive { get; private set; }

    /// <summary>The groups as the last successful step found them.</summary>
    public IEnumerable<BackupGroup> Groups => Required().Select(group => _sources[group].Group);

    public string Cluster => _answers[0].Cluster;

    public GroupId ConfigGroup => _answers.Max(answer => answer.ConfigGroup);

    /// <summary>Null when the attempt failed.</summary>
    /// <param name="allowsGaps">False makes a gap a failure.</param>
    public async Task<BackupManifest?> TakeAsync(uint pauseMs, bool allowsGaps = true)
    {
        if (!await CaptureAsync(pauseMs).ConfigureAwait(false) || await ConfirmAsync().ConfigureAwait(false) is not { } manifest)
        {
            return null;
        }

        await using ConfiguredAsyncDisposable keepAlive = KeepAlive().ConfigureAwait(false);
        await _causal.FindMembersAsync([.. Required().Where(CausalSpaceRecord.IsCausal)], _nodes).ConfigureAwait(false);
        manifest = manifest with { Gaps = [.. manifest.Gaps, .. _causal.Gaps] };
        string? trouble = _causal.Obstacle
            ?? (allowsGaps || manifest.Gaps.IsEmpty ? null : $"it would be incomplete: {string.Join("; ", manifest.Gaps)}")
            ?? await FetchByzantineAsync(manifest).ConfigureAwait(false);
        if (trouble is null)
        {
            return manifest;
        }

        _troubles.Enqueue($"{trouble}.");
        return null;
    }

    public async Task<bool> CaptureAsync(uint pauseMs) =>
        await DescribeAsync().ConfigureAwait(false) && await PauseAsync(pauseMs).ConfigureAwait(false);

    /// <summary>Finds the leader of every group. It disturbs no writes.</summary>
    public async Task<bool> DescribeAsync()
    {
        List<NodeReport> reports = await client.SurveyAsync(PositionsOnly ? PointTimeout : SurveyTimeout, cancellation).ConfigureAwait(false);
        reports.FindAll(report => report.Status is null).ForEach(report => _troubles.Enqueue(report.Trouble));
        if (FoundingConflict.DescribeRunning(reports.SelectMany(report => report.Status?.Foundings ?? [])) is { } conflict)
        {
            _troubles.Enqueue($"{conflict}.");
            return false;
        }

        KnowsArchive = reports.Exists(report => report.Status?.Archive is { } archive && archive.Restorable != default);
        _nodes = [.. reports.Where(report => report.Status is not null).Select(report => report.Address)];
        return await CoversAllGroupsAsync(new BackupRequest(BackupStep.Describe, _id), "no leader answers for").ConfigureAwait(false);
    }

    /// <summary>
    /// Tries to log an entry without effect that no copy of this cluster can have. It follows <see cref="DescribeAsync"/>. A group that takes no
    /// commands must still be backed up, so a failure does not matter.
    /// </summary>
    public async Task StampAsync(GroupId group)
    {
        PendingRequest request = client.Prepare(RequestKind.Command, group, BitConverter.GetBytes(_id), PointTimeout);
        request.CommandKind = CommandKind.NoteTime;
        Task logged = client.OrderAsync(_sources[group].Node, request, cancellation);
        await logged.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Has the leaders hold commands back and capture their states. It follows <see cref="DescribeAsync"/>.</summary>
    public Task<bool> PauseAsync(uint pauseMs)
    {
        HasPaused = true;
        var capture = new BackupRequest(BackupStep.Capture, _id, pauseMs) { PositionsOnly = PositionsOnly };
        return CoversAllGroupsAsync(capture, "writes did not finish in");
    }

    /// <summary>The nodes that answer, with the group's leader first.</summary>
    public IEnumerable<NodeAddress> NodesFor(GroupId group) => _nodes.Prepend(_sources[group].Node).Distinct();

    public async Task<BackupManifest?> ConfirmAsync()
    {
        var now = new LogTime((ulong)client.Options.Clock.GetUtcNow().ToUnixTimeMilliseconds());
        if (!await CoversAllGroupsAsync(new BackupRequest(BackupStep.Confirm, _id), "the leader or the state changed in").ConfigureAwait(false))
        {
            return null;
        }

        // The client's own keys say which groups are Byzantine, since a node could lie about it.
        return new BackupManifest(Cluster, ConfigGroup, [.. Groups.Select(group => group with { IsByzantine = KeysOf(group.Id) is not null })])
        {
            TakenAt = now,
            Gaps = [.. _answers.SelectMany(answer => answer.Gaps).Distinct()],
            SkippedSpaces = _answers[Math.Max(0, Array.IndexOf(_nodes, _sources.GetValueOrDefault(ConfigGroup).Node))].SkippedSpaces,
        };
    }

    /// <summary>The next chunk of a group's state; empty at its end.</summary>
    /// <exception cref="RequestTimedOutException">The node or its capture is gone.</exception>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(GroupId group, long offsetBytes)
    {
        if (CausalSpaceRecord.IsCausal(group))
        {
            return await _causal.ReadAsync(group, (int)offsetBytes).ConfigureAwait(false);
        }

        if (_byzantine.TryGetValue(group, out ReadOnlyMemory<byte> state))
        {
            return state.Slice((int)offsetBytes, Math.Min(ChunkBytes, state.Length - (int)offsetBytes));
        }

        byte[] request = new BackupRequest(BackupStep.Read, _id, OffsetBytes: offsetBytes).Encode();
        while (true)
        {
            try
            {
                return await client.OrderAsync(_sources[group].Node, RequestKind.Backup, group, request, StepTimeout, cancellation).ConfigureAwait(false);
            }
            catch (RequestRefusedException notReady) when (notReady.Outcome == ResponseOutcome.Overloaded)
            {
                await client.Options.Runtime.DelayAsync(TimeSpan.FromMilliseconds(10), client.Options.Clock, cancellation).ConfigureAwait(false);
            }
            catch (Exception fault) when (IsTransient(fault))
            {
                throw new RequestTimedOutException($"The backup of group {group.Value} broke off: {fault.Message}");
            }
        }
    }

    /// <summary>Keeps nodes from dropping their captures while others are read.</summary>
    public ITimer KeepAlive() => client.Options.Clock.CreateTimer(
        state => _ = NotifyAsync(BackupStep.KeepAlive), state: null, BackupRequest.IdleTimeout / 6, BackupRequest.IdleTimeout / 6);

    public Task ReportCompletedAsync() => NotifyAsync(BackupStep.Completed);

    public Task ReleaseAsync() => HasPaused ? NotifyAsync(BackupStep.Release) : Task.CompletedTask;

    /// <summary>Failures do not matter: a node that misses a notice drops the cut by itself, or hears of the archive next time.</summary>
    public async Task NotifyAsync(BackupRequest notice)
    {
        byte[] request = notice.Encode();
        Task all = Task.WhenAll(
            _nodes.Select(node => client.OrderAsync(node, RequestKind.Backup, default, request, NoticeTimeout, CancellationToken.None)));
        await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public static bool IsTransient(Exception fault) => fault is (DialException or RequestException)
        and not RequestRefusedException { Outcome: ResponseOutcome.NotAuthorized or ResponseOutcome.Refused };

    private IEnumerable<GroupId> Required() => _answers.SelectMany(answer => answer.Required).Distinct().Order();

    private GroupKeys? KeysOf(GroupId group) => client.Options.Credentials.FirstOrDefault(each => each.PublicKeys.Group == group)?.PublicKeys;

    /// <returns>Why a state could not be had, or null.</returns>
    private async Task<string?> FetchByzantineAsync(BackupManifest manifest)
    {
        foreach (BackupGroup group in manifest.Groups.Where(group => group.IsByzantine))
        {
            try
            {
                _byzantine[group.Id] = await new ByzantineExport(client, KeysOf(group.Id)!, _nodes, cancellation).FetchAsync().ConfigureAwait(false);
            }
            catch (RequestException fault) when (IsTransient(fault))
            {
                return $"in the Byzantine group '{group.Name}', {fault.Message.TrimEnd('.')}";
            }
        }

        return null;
    }

    /// <exception cref="RequestRefusedException">No retry would help.</exception>
    private BackupManifest Checked(BackupManifest answer, NodeAddress node)
    {
        if (PositionsOnly && !answer.ServesArchive)
        {
            throw new RequestRefusedException(ResponseOutcome.Refused, $"{node} runs a release without continuous backup: upgrade it.");
        }

        string? refusal = !Spaces.IsAll && !answer.SelectsSpaces ? $"{node} runs a release that backs up all spaces or none: upgrade it."
            : answer.Groups.FirstOrDefault(group => group.IsByzantine && KeysOf(group.Id) is null) is { } locked
                ? $"The backup of the Byzantine group '{locked.Name}' needs a client's credentials: --public-keys and --signing-key."
            : null;
        return refusal is null ? answer : throw new RequestRefusedException(ResponseOutcome.Refused, refusal);
    }

    private async Task<bool> CoversAllGroupsAsync(BackupRequest request, string otherwise)
    {
        BackupManifest?[] answers = await Task.WhenAll(_nodes.Select(node => AskAsync(node, request with { Spaces = Spaces }))).ConfigureAwait(false);
        _sources.Clear();
        foreach ((NodeAddress node, BackupManifest? answer) in _nodes.Zip(answers))
        {
            foreach (BackupGroup group in answer?.Groups ?? [])
            {
                // A group that was recovered may still have a leader in its former incarnation.
                if (!_sources.TryAdd(group.Id, (node, group)) && _sources[group.Id].Group.ConfigEpoch < group.ConfigEpoch)
                {
                    _sources[group.Id] = (node, group);
                }
            }
        }

        // A node that has not answered may capture later, after the instant of the cut.
        _nodes = [.. _nodes.Where((_, index) => answers[index] is not null)];
        _answers = [.. answers.OfType<BackupManifest>()];
        ulong[] missing = [.. Required().Where(group => !_sources.ContainsKey(group)).Select(group => group.Value)];
        string? trouble = _answers.Length == 0 ? "no node takes part"
            : missing.Length > 0 ? $"{otherwise} group {string.Join(", ", missing.Take(MaxNamedGroups))}{(missing.Length > MaxNamedGroups ? " and others" : "")}"
            : Array.Find(_answers, answer => answer.Obstacle.Length > 0)?.Obstacle;
        if (trouble is not null)
        {
            _troubles.Enqueue($"{trouble}.");
        }

        return trouble is null;
    }

    private async Task<BackupManifest?> AskAsync(NodeAddress node, BackupRequest request)
    {
        try
        {
            TimeSpan timeout = PositionsOnly ? PointTimeout + TimeSpan.FromMilliseconds(request.PauseMs) : StepTimeout;
            ReadOnlyMemory<byte> answer =
                await client.OrderAsync(node, RequestKind.Backup, default, request.Encode(), timeout, cancellation).ConfigureAwait(false);
            return Checked(BackupManifest.Decode(answer.Span) ?? throw new ReplyUnreadableException("expected a backup manifest.", default), node);
        }
        catch (Exception fault) when (IsTransient(fault))
        {
            _troubles.Enqueue(fault.Message);
            return null;
        }
    }

    private Task NotifyAsync(BackupStep step) => NotifyAsync(new BackupRequest(step, _id));
}
