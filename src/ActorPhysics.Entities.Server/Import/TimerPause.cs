using System.Globalization;
using System.IO.Hashing;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Calls;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>
/// Keeps the timers of all entities paused during one import, and holds the messages of those that it has put back. Invariant: it resumes only
/// what this import has paused, in this run or in an interrupted one. See docs/design/repair.md.
/// </summary>
/// <param name="firstKey">Of the import's first line that puts an entity back.</param>
/// <param name="fileLines">0 for a pipe.</param>
internal sealed class TimerPause(EntityCaller caller, ByteString firstKey, long fileLines, TextWriter notes)
{
    private readonly ShardPauses _shards = new(caller);

    // The number of lines follows it, so that a part of the file does not end the pause of the whole.
    private readonly string _markPrefix = $"{ImportMarks.OwnerPrefix}{XxHash32.HashToUInt32(firstKey.Span):x8}-";

    // The shards in which the end has found a mark of this import.
    private readonly HashSet<GroupId> _marked = [];

    /// <summary>Whether a shard may have this import's mark.</summary>
    public bool IsOwn { get; private set; }

    /// <summary>For an import of one entity, which pauses nothing. An operator who has paused the timers may put back its receivers next.</summary>
    /// <inheritdoc cref="ShardPauses.ChangeAsync" path="/exception"/>
    public static async Task HoldIfPausedAsync(
        EntityCaller caller, ByteString key, TextWriter notes, CancellationToken cancellation)
    {
        if ((await new ShardPauses(caller, key).ChangeAsync(HoldIfPaused, cancellation)
            .ConfigureAwait(false)).Any(ImportMarks.HoldMessages))
        {
            await notes.WriteLineAsync(
                "The timers are paused, so the entity's messages to others wait until they resume.",
                CancellationToken.None)
                .ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="ShardPauses.ChangeAsync" path="/exception"/>
    public async Task BeginAsync(CancellationToken cancellation)
    {
        if ((await _shards.ReadPausesAsync(cancellation)
            .ConfigureAwait(false)).Any(paused => paused.Exceptions.Contains($"{_markPrefix}0")))
        {
            const string TakeOver = "An import from a pipe began with the same line, and has not ended. "
                + "This one ends its pause, so it must have all of its lines.";
            await notes.WriteLineAsync(TakeOver, CancellationToken.None).ConfigureAwait(false);
        }

        PausedQueues[] shards = await _shards.ChangeAsync(Pause, cancellation).ConfigureAwait(false);
        if (IsOwn)
        {
            await notes.WriteLineAsync(
                "The timers of all entities are paused until the import ends.",
                CancellationToken.None)
                .ConfigureAwait(false);
        }

        if (!shards.All(ImportMarks.HoldMessages) && !await _shards.TryAwaitMessagesAsync(cancellation)
            .ConfigureAwait(false))
        {
            await notes.WriteLineAsync(
                "Messages from before the pause are still under way, as 'actorphysics outbox' shows. An entity of this import may get one "
                + "ahead of its repeats. If that matters, run the import again once they have arrived.",
                CancellationToken.None)
                .ConfigureAwait(false);
        }

        await _shards.ChangeAsync(HoldIfPaused, cancellation).ConfigureAwait(false);
    }

    /// <param name="linesRead">Of the whole input.</param>
    /// <inheritdoc cref="ShardPauses.ChangeAsync" path="/exception"/>
    public async Task<PauseEnd> EndAsync(long linesRead, CancellationToken cancellation)
    {
        bool hasLasted = (await _shards.ReadPausesAsync(cancellation)
            .ConfigureAwait(false)).All(ImportMarks.HoldMessages);
        PausedQueues[] shards = await _shards.ChangeAsync((shard, paused) => Resume(shard, paused, linesRead), cancellation)
            .ConfigureAwait(false);
        IsOwn = false;
        if (shards.Any(ImportMarks.OwnTimers))
        {
            await notes.WriteLineAsync(
                "The timers stay paused for an import that began with another line, or has more lines. If that one no longer runs, finish it, "
                + "or give it up with 'actorphysics outbox resume --timers'.",
                CancellationToken.None).ConfigureAwait(false);
        }
        else if (shards.Any(ImportMarks.HoldMessages))
        {
            await notes.WriteLineAsync(
                "The timers, and the messages of these entities, wait for 'actorphysics outbox resume --timers'.",
                CancellationToken.None)
                .ConfigureAwait(false);
        }

        return !hasLasted ? PauseEnd.Broken : shards.Any(ImportMarks.HoldMessages) ? PauseEnd.Kept : PauseEnd.Resumed;
    }

    private static IEnumerable<SetPaused> HoldIfPaused(GroupId shard, PausedQueues paused) =>
        paused.Contains(OwedQueues.Timers) ? [ImportMarks.Set(ImportMarks.Hold, isPresent: true, paused)] : [];

    private IEnumerable<SetPaused> Pause(GroupId shard, PausedQueues paused)
    {
        SetPaused mark = ImportMarks.Set($"{_markPrefix}{fileLines}", isPresent: true, paused);
        if (paused.Contains(OwedQueues.Timers))
        {
            IsOwn |= ImportMarks.OwnTimers(paused);
            return ImportMarks.OwnTimers(paused) ? [mark] : [];
        }

        // A program that resumes the timers leaves the marks.
        IsOwn = true;
        IEnumerable<string> stale = paused.Exceptions.Where(name => ImportMarks.IsOne(name) && name != mark.Queue);
        return [.. stale.Select(name => ImportMarks.Set(name, isPresent: false, paused)), mark, new SetPaused(OwedQueues.Timers, IsPaused: true)];
    }

    /// <summary>The last import to leave resumes the timers. Another may begin or end meanwhile, so each round judges that again.</summary>
    private IEnumerable<SetPaused> Resume(GroupId shard, PausedQueues paused, long linesRead)
    {
        ILookup<bool, string> isFinished = ImportMarks.OwnersIn(paused).ToLookup(mark => IsFinished(mark, linesRead));
        if (isFinished[true].Any())
        {
            _marked.Add(shard);
        }

        bool staysPaused = isFinished[false].Any();
        return !_marked.Contains(shard) ? [] :
        [
            new SetPaused(OwedQueues.Timers, staysPaused),
            ImportMarks.Set(ImportMarks.Hold, isPresent: staysPaused, paused),
            .. isFinished[true].Select(mark => ImportMarks.Set(mark, isPresent: false, paused)),
        ];
    }

    private bool IsFinished(string mark, long linesRead) => mark.StartsWith(_markPrefix, StringComparison.Ordinal)
        && long.TryParse(mark.AsSpan(_markPrefix.Length), CultureInfo.InvariantCulture, out long lines) && lines <= Math.Max(linesRead, fileLines);
}

internal enum PauseEnd
{
    Resumed,

    /// <summary>An operator or another import still needs the pause.</summary>
    Kept,

    /// <summary>Somebody else ended or replaced it before the last line.</summary>
    Broken,
}
