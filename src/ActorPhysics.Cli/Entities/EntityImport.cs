using System.Diagnostics;
using System.Globalization;
using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using Google.Protobuf;

namespace ActorPhysics.Cli.Entities;

/// <summary>Puts the entities of a JSON Lines file, each by itself. A bad line is named, and the others go on.</summary>
internal sealed class EntityImport(EntityRepairer repairer)
{
    // Many lines share each log entry and each fsync. The application's calls queue behind them, so their bytes are bounded too.
    private const int LinesAtOnce = 256;
    private const int BytesAtOnce = 1024 * 1024;
    private const int LinesPerReport = 10_000;

    private readonly long _began = Stopwatch.GetTimestamp();

    // Oldest first, each with its size and with the file's position after it.
    private readonly Queue<(Task Put, long Number, int Bytes, long Position)> _underWay = [];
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
        try
        {
            foreach ((long number, EntityLine line) in ReadLines(lines))
            {
                cancellation.ThrowIfCancellationRequested();
                _underWay.Enqueue((PutAsync(number, line, stop.Token), number, line.State.Length, lines.Position));
                _bytesUnderWay += line.State.Length;
                while (_underWay.Count >= LinesAtOnce || _bytesUnderWay >= BytesAtOnce)
                {
                    await AwaitOldestAsync(fileBytes);
                }
            }

            while (_underWay.Count > 0)
            {
                await AwaitOldestAsync(fileBytes);
            }

            return _bad == 0;
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(_underWay.Select(each => each.Put)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Console.WriteLine($"{_changed} {(repairer.IsDryRun ? "would change" : "changed")}, {_unchanged} unchanged, {_bad} refused");
        }
    }

    /// <param name="fileBytes">0 if the size is unknown.</param>
    private async ValueTask AwaitOldestAsync(long fileBytes)
    {
        (Task put, long number, int bytes, long position) = _underWay.Dequeue();
        _bytesUnderWay -= bytes;
        try
        {
            await put;
        }
        catch (RequestException)
        {
            await Console.Error.WriteLineAsync($"the import stops at line {number}; lines near it may be applied without being counted");
            throw;
        }

        if (++_ended % LinesPerReport == 0)
        {
            double rate = position / 1e6 / Stopwatch.GetElapsedTime(_began).TotalSeconds;
            string share = fileBytes > 0 ? $" ({100 * position / fileBytes}%)" : "";
            await Console.Error.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"{_ended} lines done{share}, {rate:0.0} MB a second"));
        }
    }

    private IEnumerable<(long Number, EntityLine Line)> ReadLines(ByteLines lines)
    {
        Dictionary<ByteString, long> firstLines = [];
        for (long number = 1; lines.TryRead(out ReadOnlyMemory<byte> text); number++)
        {
            text = text.Span.StartsWith(Encoding.UTF8.Preamble) ? text[Encoding.UTF8.Preamble.Length..] : text;
            ReadOnlySpan<byte> trimmed = text.Span[Ascii.TrimStart(text.Span)];
            if (number == 1 && trimmed is not ([] or [(byte)'{', not 0, ..]))
            {
                throw new FormatException(
                    "the file must have one JSON object on each line, in UTF-8; this one may be an array, indented, or in UTF-16");
            }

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
    }

    private EntityLine? TryRead(long number, ReadOnlyMemory<byte> text)
    {
        try
        {
            return EntityLine.Read(text);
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
            bool isChanged = await repairer.RepairAsync(line.Key, line.State, line.Version, line.Form, cancellation);
            Interlocked.Increment(ref isChanged ? ref _changed : ref _unchanged);
            if (isChanged && repairer.IsDryRun)
            {
                Console.WriteLine(TerminalText.Escape($"would change {line.Key.ToStringUtf8()}"));
            }
        }
        catch (Exception fault) when (fault is RefusedException or EntityException)
        {
            Refuse(number, $"{line.Key.ToStringUtf8()}: {fault.Message}");
        }
    }

    private void Refuse(long number, string reason)
    {
        Interlocked.Increment(ref _bad);
        Console.Error.WriteLine(TerminalText.Escape($"line {number}: {reason}"));
    }
}
