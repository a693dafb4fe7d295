using System.Collections.Concurrent;
using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Server.Upgrade;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Keeps the work that an import repeats from reaching entities that it has yet to put back, and warns where it cannot.</summary>
/// <param name="mayPauseTimers">False if the operator wants them to keep running.</param>
/// <param name="fileLines">0 for a pipe.</param>
internal sealed class ImportedRepeats(EntityRepairer repairer, bool mayPauseTimers, long fileLines, TextWriter notes)
{
    private readonly RepeatingLines _repeating = new();
    private readonly LegacyLines _legacy = new();
    private readonly NewerChildren _children = new(repairer.Caller);

    // The entities of the lines from a backup that were not refused, each with whether it was changed.
    private readonly ConcurrentDictionary<ByteString, bool> _imported = [];
    private TimerPause? _pause;
    private HashSet<ulong>? _clusterMarks;
    private long _foreignLines;
    private bool _putsBackSeveral;
    private bool _hasWarnedOfPause;

    private EntityCaller Caller => repairer.Caller;

    /// <summary>Call before the line is sent, from one thread. Returns the line to send.</summary>
    /// <param name="isOnlyLine">Whether the input has no other.</param>
    /// <exception cref="RequestException">The timers could not be paused.</exception>
    public async ValueTask<EntityLine> PrepareAsync(EntityLine line, bool isOnlyLine, CancellationToken cancellation)
    {
        if (line.Contents is null)
        {
            return line;
        }

        _putsBackSeveral = mayPauseTimers && (!isOnlyLine || await HasInvolvedChildrenAsync(line, cancellation)
            .ConfigureAwait(false));
        if (mayPauseTimers && !repairer.IsDryRun && _pause is null)
        {
            _pause = _putsBackSeveral ? new TimerPause(Caller, line.Key, fileLines, notes) : null;
            await (_pause?.BeginAsync(cancellation) ?? TimerPause.HoldIfPausedAsync(Caller, line.Key, notes, cancellation))
                .ConfigureAwait(false);
        }

        if (!isOnlyLine)
        {
            _legacy.Add(line);
        }

        if (line.Cluster != 0)
        {
            _clusterMarks ??= await ClusterMarks.ReadAsync(Caller.Client, cancellation).ConfigureAwait(false);
            line.Contents.IsOfThisCluster = _clusterMarks.Contains(line.Cluster);
            _foreignLines += line.Contents.IsOfThisCluster ? 0 : 1;
        }

        return line with { MustBePutBack = _putsBackSeveral && line.Contents.Awaited.Count > 0, NeedsHold = _pause is not null };
    }

    /// <inheritdoc cref="RepeatingLines.Count"/>
    public void Count(PutBack? contents) => _repeating.Count(contents);

    /// <summary>Call for each line that was not refused. Thread-safe.</summary>
    public void NoteApplied(EntityLine line, bool isChanged)
    {
        if (!line.UndoesStart)
        {
            _children.Add(line);
        }

        if (line.Contents is not null && !repairer.IsDryRun)
        {
            _imported[line.Key] = isChanged;
        }
    }

    /// <summary>Call if a shard has refused a line because it no longer has the pause.</summary>
    public void ReportLostPause()
    {
        _hasWarnedOfPause = true;
        notes.WriteLine(
            "An operator or a second run has ended the import's pause, so it stops here. Run it again, unless that second run has put back all "
            + "its lines. The entities may otherwise miss or double each other's work.");
    }

    /// <summary>Call once each line has been applied or refused. Returns false if a child was refused, or the pause has not lasted.</summary>
    /// <param name="isPartial">Whether some entities were changed, and others refused.</param>
    /// <exception cref="RequestException">The children could not be put back, or the timers not resumed.</exception>
    public async Task<bool> FinishAsync(long linesRead, bool isPartial, CancellationToken cancellation)
    {
        if (_foreignLines > 0)
        {
            await notes.WriteLineAsync(
                $"{_foreignLines} lines with messages or questions under way may be of another cluster, or from before a restore. Such "
                + "messages are held where their receivers' states may have had them. "
                + "See 'actorphysics outbox --dead'.",
                CancellationToken.None)
                .ConfigureAwait(false);
        }

        _legacy.Warn(notes);
        bool hasAllChildren = await new ChildPutBack(repairer, NoteApplied, notes).RunAsync(_children, _putsBackSeveral, cancellation)
            .ConfigureAwait(false);
        if (!_imported.IsEmpty)
        {
            // What a sender repeats within this pause has reached nobody yet.
            await new KeptRepeats(Caller).ResendAsync(
                pair => _imported.ContainsKey(pair.Receiver) && (_pause is null || !_imported.GetValueOrDefault(pair.Sender)), cancellation)
                .ConfigureAwait(false);
        }

        PauseEnd end = _pause is null ? PauseEnd.Resumed : await _pause.EndAsync(linesRead, cancellation)
            .ConfigureAwait(false);
        if (end == PauseEnd.Broken)
        {
            await notes.WriteLineAsync(
                "An operator or a second run has ended the import's pause, so its entities may have missed or doubled each other's "
                + "work. Run the import again.", CancellationToken.None).ConfigureAwait(false);
        }
        else if (end == PauseEnd.Resumed && _putsBackSeveral && isPartial)
        {
            await notes.WriteLineAsync(
                "The entities of refused lines are not put back, so their transfers with the others are undone on one side only. Correct them, "
                + "and import the whole file again.", CancellationToken.None).ConfigureAwait(false);
        }
        else if (end == PauseEnd.Resumed)
        {
            _repeating.AdviseOneImport(notes);
        }

        return hasAllChildren && end != PauseEnd.Broken;
    }

    /// <summary>Call at any end of the import. Thread-safe.</summary>
    public void WarnIfPaused()
    {
        if (_pause is { IsOwn: true } && !Interlocked.Exchange(ref _hasWarnedOfPause, true))
        {
            notes.WriteLine(
                "The timers of all entities stay paused, since only a part may be put back. Run the import again, or give it up with "
                + "'actorphysics outbox resume --timers'.");
        }
    }

    private async Task<bool> HasInvolvedChildrenAsync(EntityLine line, CancellationToken cancellation)
    {
        var children = new NewerChildren(Caller);
        children.Add(line);
        return (await children.FindAsync(cancellation).ConfigureAwait(false)).Involved.Length > 0;
    }
}
