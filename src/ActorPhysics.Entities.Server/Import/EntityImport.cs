using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Puts the entities of a JSON Lines file. A bad line is named, and the others go on.</summary>
internal sealed class EntityImport(
    EntityRepairer repairer, ImportedRepeats repeats, TextWriter output, TextWriter notes)
{
    private const int LinesPerReport = 10_000;
    private const int StepsPerReport = 500;
    private const long MaxBlockedBytes = 256 * 1024 * 1024;

    private readonly long _began = Stopwatch.GetTimestamp();

    // Oldest first, each with its size and with the file's position after it.
    private readonly Queue<(Task Put, long Number, int Bytes, long Position)> _underWay = [];

    // Lines whose unique value another entity had. Another line may free it.
    private readonly ConcurrentDictionary<long, (EntityLine Line, string Refusal)> _blocked = [];

    // Of the blocked lines, or in a dry run of all that take or give up a unique value.
    private readonly ConcurrentQueue<PlannedLine> _plans = [];
    private readonly SkippingTimers _skipping = new();
    private long _blockedBytes;
    private int _bytesUnderWay;
    private long _changed;
    private long _unchanged;
    private long _bad;
    private long _ended;

    /// <summary>Returns whether every line was good.</summary>
    /// <exception cref="RequestException">The cluster did not answer, or refuses all repairs.</exception>
    public async Task<bool> RunAsync(Stream file, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        long fileBytes = file.CanSeek ? file.Length : 0;
        var lines = new ByteLines(file);

        // A read from a pipe cannot be cancelled, and the process then ends without it.
        await using var onInterrupt = cancellation.Register(repeats.WarnIfPaused).ConfigureAwait(false);
        try
        {
            foreach ((long number, EntityLine read, bool isOnly) in WithLookAhead(ReadLines(lines)))
            {
                cancellation.ThrowIfCancellationRequested();
                EntityLine line = await repeats.PrepareAsync(read, isOnly, cancellation).ConfigureAwait(false);
                _underWay.Enqueue((PutAsync(number, line, stop.Token), number, line.Bytes, lines.Position));
                _bytesUnderWay += line.Bytes;
                repairer.Pace.OnLineBegun();
                await MakeRoomAsync(fileBytes, cancellation).ConfigureAwait(false);
            }

            while (_underWay.Count > 0)
            {
                await AwaitOldestAsync(fileBytes).ConfigureAwait(false);
            }

            await PlanBlockedAsync(cancellation).ConfigureAwait(false);
            await FollowPlansAsync(cancellation).ConfigureAwait(false);
            return await repeats.FinishAsync(_changed + _unchanged + _bad, isPartial: _changed > 0 && _bad > 0, cancellation)
                .ConfigureAwait(false) && _bad == 0;
        }
        catch (RefusedException refusal) when (HasLostPause(refusal))
        {
            _blocked.Clear();
            repeats.ReportLostPause();
            return false;
        }
        catch (Exception fault) when (fault is RequestException or OperationCanceledException && cancellation.IsCancellationRequested)
        {
            _blocked.Clear();
            throw new OperationCanceledException("the import was interrupted; run it again to go on", cancellation);
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(_underWay.Select(each => each.Put)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach ((long number, (EntityLine line, string refusal)) in _blocked.OrderBy(each => each.Key))
            {
                Refuse(number, $"{line.Key.ToStringUtf8()}: {refusal}");
            }

            _skipping.Warn(notes);
            repeats.WarnIfPaused();
            string changed = repairer.IsDryRun ? "would change" : "changed";
            await output.WriteLineAsync(
                $"{_changed} {changed}, {_unchanged} unchanged, {_bad} refused",
                CancellationToken.None)
                .ConfigureAwait(false);
        }
    }

    public static void WarnOfAwaited(ByteString key, TextWriter notes) => notes.WriteLine(TerminalText.Escape(
        $"check {key.ToStringUtf8()}: it was waiting for an answer or for its own message, "
        + "which does not come a second time. "
        + "If it had asked an entity that you put back too, that one may lack the request"));

    private static bool HasLostPause(Exception fault) => fault is RefusedException { Kind: RefusalKind.ImportPauseEnded };

    /// <summary>Keeps the first line back until it knows whether that is the only one.</summary>
    private static IEnumerable<(long Number, EntityLine Line, bool IsOnly)> WithLookAhead(IEnumerable<(long Number, EntityLine Line)> lines)
    {
        using IEnumerator<(long Number, EntityLine Line)> next = lines.GetEnumerator();
        if (!next.MoveNext())
        {
            yield break;
        }

        (long number, EntityLine first) = next.Current;
        bool hasMore = next.MoveNext();
        yield return (number, first, !hasMore);
        for (; hasMore; hasMore = next.MoveNext())
        {
            yield return (next.Current.Number, next.Current.Line, false);
        }
    }

    private async ValueTask MakeRoomAsync(long fileBytes, CancellationToken cancellation)
    {
        ImportPace pace = repairer.Pace;
        bool endsWave = pace.Yields && pace.IsFull(_underWay.Count, _bytesUnderWay);
        while (endsWave ? _underWay.Count > 0 : pace.IsFull(_underWay.Count, _bytesUnderWay))
        {
            await AwaitOldestAsync(fileBytes).ConfigureAwait(false);
        }

        if (endsWave)
        {
            await Task.Delay(pace.EndWave(), cancellation).ConfigureAwait(false);
        }
    }

    /// <param name="fileBytes">0 if the size is unknown.</param>
    private async ValueTask AwaitOldestAsync(long fileBytes)
    {
        (Task put, long number, int bytes, long position) = _underWay.Dequeue();
        _bytesUnderWay -= bytes;
        try
        {
            await put.ConfigureAwait(false);
        }
        catch (RequestException fault) when (!HasLostPause(fault))
        {
            await notes.WriteLineAsync(
                $"the import stops at line {number}; lines near it may be applied without being counted. Run it again to finish it")
                .ConfigureAwait(false);
            throw;
        }

        if (++_ended % LinesPerReport == 0)
        {
            double rate = position / 1e6 / Stopwatch.GetElapsedTime(_began).TotalSeconds;
            string share = fileBytes > 0 ? $" ({100 * position / fileBytes}%)" : "";
            await notes.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"{_ended} lines done{share}, {rate:0.0} MB a second"))
                .ConfigureAwait(false);
        }
    }

    private async Task PlanBlockedAsync(CancellationToken cancellation)
    {
        if (_blocked.IsEmpty)
        {
            return;
        }

        await notes.WriteLineAsync(
            $"trying {_blocked.Count} lines again, whose unique values were taken",
            CancellationToken.None)
            .ConfigureAwait(false);
        var atOnce = new ParallelOptions { MaxDegreeOfParallelism = 32, CancellationToken = cancellation };
        await Parallel.ForEachAsync(_blocked.Keys, atOnce, async (number, token) =>
        {
            EntityLine line = _blocked[number].Line;
            RepairPlan? plan = null;
            try
            {
                plan = await repairer.PlanAsync(line, token).ConfigureAwait(false);
            }
            catch (Exception fault) when (fault is RefusedException or EntityException)
            {
                // Without a plan the line frees nothing, and its own attempt reports why.
            }

            _plans.Enqueue(new PlannedLine(number, line.Key, plan ?? new RepairPlan()));
        }).ConfigureAwait(false);
    }

    private async Task FollowPlansAsync(CancellationToken cancellation)
    {
        var order = UniqueOrder.Of(_plans);
        foreach ((int done, PlannedLine[] step) in order.Steps.Index())
        {
            if (!repairer.IsDryRun && done > 0 && done % StepsPerReport == 0)
            {
                await notes.WriteLineAsync(
                    $"{_blocked.Count} lines still wait for their unique values",
                    CancellationToken.None)
                    .ConfigureAwait(false);
            }

            try
            {
                bool isChanged = repairer.IsDryRun || await ApplyAsync([.. step.Select(line => _blocked[line.Number].Line)], cancellation)
                    .ConfigureAwait(false);
                foreach (PlannedLine line in step)
                {
                    if (_blocked.Remove(line.Number, out (EntityLine Line, string) blocked))
                    {
                        repeats.NoteApplied(blocked.Line, isChanged);
                    }

                    Count(line.Key, isChanged);
                }
            }
            catch (Exception fault) when (fault is RefusedException or EntityException && !HasLostPause(fault))
            {
                order.Refused.AddRange(step.Select(line => (line, fault.Message)));
            }
        }

        foreach ((PlannedLine line, string reason) in order.Refused.OrderBy(each => each.Line.Number))
        {
            _blocked.Remove(line.Number, out _);
            Refuse(line.Number, $"{line.Key.ToStringUtf8()}: {reason}");
        }
    }

    private async Task<bool> ApplyAsync(EntityLine[] lines, CancellationToken cancellation)
    {
        if (lines is [var only])
        {
            return await repairer.RepairAsync(only, cancellation).ConfigureAwait(false);
        }

        await new ValueSwap(repairer, lines, cancellation).RunAsync().ConfigureAwait(false);
        return true;
    }

    private bool TryReserveRetry(EntityLine line) => Interlocked.Add(ref _blockedBytes, line.Bytes) - line.Bytes <= MaxBlockedBytes;

    private IEnumerable<(long Number, EntityLine Line)> ReadLines(ByteLines lines)
    {
        Dictionary<ByteString, long> firstLines = [];
        bool isEmpty = true;
        for (long number = 1; lines.TryRead(out ReadOnlyMemory<byte> text); number++)
        {
            text = text.Span.StartsWith(Encoding.UTF8.Preamble) ? text[Encoding.UTF8.Preamble.Length..] : text;
            ReadOnlySpan<byte> trimmed = text.Span[Ascii.TrimStart(text.Span)];
            if (number == 1 && FindOtherFormat(trimmed) is { } format)
            {
                throw new FormatException(
                    $"the file must have one JSON object on each line, in UTF-8; line 1 shows that it is {format}");
            }

            isEmpty &= trimmed.IsEmpty;
            if (trimmed.IsEmpty || TryRead(number, text) is not { } line)
            {
                continue;
            }

            if (firstLines.TryAdd(line.Key, number))
            {
                yield return (number, line);
            }
            else
            {
                Refuse(number, $"{line.Key.ToStringUtf8()} is in line {firstLines[line.Key]} too.");
            }
        }

        if (isEmpty)
        {
            throw new FormatException("the file is empty, as after an export that has failed");
        }
    }

    /// <summary>In such a file every line would be refused.</summary>
    private static string? FindOtherFormat(ReadOnlySpan<byte> firstLine) => firstLine[Ascii.TrimEnd(firstLine)] switch
    {
        [0xFF, 0xFE, ..] or [0xFE, 0xFF, ..] or [0, ..] or [_, 0, ..] => "in UTF-16. Save it as UTF-8",
        [(byte)'[', ..] => "an array. Convert it with jq -c '.[]'",
        [(byte)'{'] => "indented. Convert it with jq -c .",
        _ => null,
    };

    private EntityLine? TryRead(long number, ReadOnlyMemory<byte> text)
    {
        try
        {
            var line = EntityLine.Read(text);
            if (line.LacksAwaited)
            {
                WarnOfAwaited(line.Key, notes);
            }

            return line;
        }
        catch (Exception fault) when (fault is FormatException or EntityException)
        {
            Refuse(number, fault.Message);
            return null;
        }
    }

    private async Task PutAsync(long number, EntityLine line, CancellationToken cancellation)
    {
        try
        {
            RepairPlan? plan = repairer.IsDryRun ? await repairer.PlanAsync(line, cancellation)
                .ConfigureAwait(false) : null;
            bool isChanged = repairer.IsDryRun ? plan is not null : await repairer.RepairAsync(line, cancellation)
                .ConfigureAwait(false);
            CountWork(isChanged ? line.Contents : null);
            repeats.NoteApplied(line, isChanged);
            if (plan is { Claims.Count: > 0 } or { Freed.Count: > 0 })
            {
                _plans.Enqueue(new PlannedLine(number, line.Key, plan));
            }
            else
            {
                Count(line.Key, isChanged);
            }
        }
        catch (RefusedException refusal) when (refusal.Kind == RefusalKind.ValueTaken && TryReserveRetry(line))
        {
            CountWork(line.Contents);
            _blocked[number] = (line, refusal.Message);
        }
        catch (Exception fault) when (fault is RefusedException or EntityException && !HasLostPause(fault))
        {
            Refuse(number, $"{line.Key.ToStringUtf8()}: {fault.Message}");
        }
    }

    private void CountWork(PutBack? contents)
    {
        _skipping.Count(contents);
        repeats.Count(contents);
    }

    private void Count(ByteString key, bool isChanged)
    {
        Interlocked.Increment(ref isChanged ? ref _changed : ref _unchanged);
        if (isChanged && repairer.IsDryRun)
        {
            output.WriteLine(TerminalText.Escape($"would change {key.ToStringUtf8()}"));
        }
    }

    private void Refuse(long number, string reason)
    {
        Interlocked.Increment(ref _bad);
        notes.WriteLine(TerminalText.Escape($"line {number}: {reason}"));
    }
}
