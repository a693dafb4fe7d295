using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using ActorPhysics.Client;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>
/// Applies or tries the lines of a file, in an order that their unique values allow. A bad line is named, and the
/// others go on.
/// </summary>
internal sealed class EntityImport(EntityRepairer repairer, TextWriter output, TextWriter notes)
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
    private readonly ConcurrentDictionary<ByteString, bool> _erased = [];
    private long _blockedBytes;
    private int _bytesUnderWay;
    private long _changed;
    private long _unchanged;
    private long _bad;
    private long _ended;

    public long Changed => _changed;

    /// <summary>The lines that were refused.</summary>
    public long Bad => _bad;

    /// <summary>The entities of those among them that were refused for an erasure.</summary>
    public ICollection<ByteString> Erased => _erased.Keys;

    /// <summary>Edits the entities of a file, and returns whether every line was good.</summary>
    /// <inheritdoc cref="ApplyAsync" path="/exception"/>
    public async Task<bool> RunAsync(ImportFile file, CancellationToken cancellation)
    {
        try
        {
            await ApplyAsync(file.Read(Refuse), file.Bytes, cancellation).ConfigureAwait(false);
            return _bad == 0;
        }
        finally
        {
            string changed = repairer.IsDryRun ? "would change" : "changed";
            await output.WriteLineAsync(
                $"{_changed} {changed}, {_unchanged} unchanged, {_bad} refused", CancellationToken.None)
                .ConfigureAwait(false);
        }
    }

    /// <exception cref="RequestException">The cluster did not answer, or refuses all repairs.</exception>
    public async Task ApplyAsync(IEnumerable<NumberedLine> lines, long fileBytes, CancellationToken cancellation)
    {
        try
        {
            foreach ((long number, EntityLine line, long position) in lines)
            {
                cancellation.ThrowIfCancellationRequested();
                int bytes = line.Bytes;
                _underWay.Enqueue((PutAsync(number, line, cancellation), number, bytes, position));
                _bytesUnderWay += bytes;
                repairer.Pace.OnLineBegun();
                await MakeRoomAsync(fileBytes, cancellation).ConfigureAwait(false);
            }

            while (_underWay.Count > 0)
            {
                await AwaitOldestAsync(fileBytes).ConfigureAwait(false);
            }

            await PlanBlockedAsync(cancellation).ConfigureAwait(false);
            await FollowPlansAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is RequestException or OperationCanceledException && cancellation.IsCancellationRequested)
        {
            _blocked.Clear();
            throw new OperationCanceledException("the import was interrupted; run it again to go on", cancellation);
        }
        finally
        {
            await Task.WhenAll(_underWay.Select(each => each.Put)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach ((long number, (EntityLine line, string refusal)) in _blocked.OrderBy(each => each.Key))
            {
                Refuse(number, $"{line.Key.ToStringUtf8()}: {refusal}");
            }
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

    private async ValueTask AwaitOldestAsync(long fileBytes)
    {
        (Task put, long number, int bytes, long position) = _underWay.Dequeue();
        _bytesUnderWay -= bytes;
        try
        {
            await put.ConfigureAwait(false);
        }
        catch (RequestException)
        {
            await notes.WriteLineAsync(
                $"the import stops at line {number}; lines near it may be applied without being counted. Run it again to finish it")
                .ConfigureAwait(false);
            throw;
        }

        if (++_ended % LinesPerReport == 0)
        {
            double rate = position / 1e6 / Stopwatch.GetElapsedTime(_began).TotalSeconds;
            string share = $" ({100 * position / fileBytes}%)";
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
        await Concurrently.ForEachAsync(_blocked.Keys.Order(), atOnce: 32, async number =>
        {
            EntityLine line = _blocked[number].Line;
            RepairPlan? plan = null;
            try
            {
                plan = await repairer.PlanAsync(line, cancellation).ConfigureAwait(false);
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
                bool isChanged = repairer.IsDryRun
                    || await ApplyTogetherAsync([.. step.Select(line => _blocked[line.Number].Line)], cancellation)
                    .ConfigureAwait(false);
                foreach (PlannedLine line in step)
                {
                    _blocked.Remove(line.Number, out _);

                    Count(line.Number, line.Key, isChanged);
                }
            }
            catch (Exception fault) when (fault is RefusedException or EntityException)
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

    private async Task<bool> ApplyTogetherAsync(EntityLine[] lines, CancellationToken cancellation)
    {
        if (lines is [var only])
        {
            return await repairer.RepairAsync(only, cancellation).ConfigureAwait(false);
        }

        await new ValueSwap(repairer, lines, cancellation).RunAsync().ConfigureAwait(false);
        return true;
    }

    private bool TryReserveRetry(EntityLine line) => Interlocked.Add(ref _blockedBytes, line.Bytes) - line.Bytes <= MaxBlockedBytes;

    private async Task PutAsync(long number, EntityLine line, CancellationToken cancellation)
    {
        try
        {
            RepairPlan? plan = repairer.IsDryRun ? await repairer.PlanAsync(line, cancellation)
                .ConfigureAwait(false) : null;
            bool isChanged = repairer.IsDryRun ? plan is not null : await repairer.RepairAsync(line, cancellation)
                .ConfigureAwait(false);
            if (plan is { Claims.Count: > 0 } or { Freed.Count: > 0 })
            {
                _plans.Enqueue(new PlannedLine(number, line.Key, plan));
            }
            else
            {
                Count(number, line.Key, isChanged);
            }
        }
        catch (RefusedException refusal) when (refusal.Kind == RefusalKind.ValueTaken && TryReserveRetry(line))
        {
            _blocked[number] = (line, refusal.Message);
        }
        catch (Exception fault) when (fault is RefusedException or EntityException)
        {
            if (fault is RefusedException { Kind: RefusalKind.Erased })
            {
                _erased[line.Key] = true;
            }

            Refuse(number, $"{line.Key.ToStringUtf8()}: {fault.Message}");
        }
    }

    private void Count(long number, ByteString key, bool isChanged)
    {
        Interlocked.Increment(ref isChanged ? ref _changed : ref _unchanged);
        if (isChanged && repairer.IsDryRun)
        {
            output.WriteLine(TerminalText.Escape($"would {(number > 0 ? "change" : "delete")} {key.ToStringUtf8()}"));
        }
    }

    public void Refuse(long number, string reason)
    {
        Interlocked.Increment(ref _bad);
        notes.WriteLine(TerminalText.Escape(number > 0 ? $"line {number}: {reason}" : reason));
    }
}
