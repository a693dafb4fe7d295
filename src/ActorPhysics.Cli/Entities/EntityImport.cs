using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using Google.Protobuf;

namespace ActorPhysics.Cli.Entities;

/// <summary>Puts the entities of a JSON Lines file, each by itself. A bad line is named, and the others go on.</summary>
internal sealed class EntityImport(EntityRepairer repairer)
{
    private const int LinesAtOnce = 64;
    private const int LinesPerReport = 10_000;

    // As its bytes read in Latin-1.
    private const string ByteOrderMark = "\u00ef\u00bb\u00bf";

    private long _changed;
    private long _unchanged;
    private long _bad;
    private long _ended;

    /// <summary>Returns whether every line was good.</summary>
    /// <exception cref="RequestException">The cluster did not answer, or refuses all repairs.</exception>
    public async Task<bool> RunAsync(Stream file, CancellationToken cancellation)
    {
        try
        {
            var options = new ParallelOptions { MaxDegreeOfParallelism = LinesAtOnce, CancellationToken = cancellation };
            await Parallel.ForEachAsync(ReadLines(file), options, (each, stop) => PutAsync(each.Number, each.Line, stop));
            return _bad == 0;
        }
        finally
        {
            Console.WriteLine($"{_changed} {(repairer.IsDryRun ? "would change" : "changed")}, {_unchanged} unchanged, {_bad} refused");
        }
    }

    private IEnumerable<(long Number, EntityLine Line)> ReadLines(Stream file)
    {
        // Latin-1 keeps every byte, so that the line which is not UTF-8 can be named.
        using var reader = new StreamReader(file, Encoding.Latin1, detectEncodingFromByteOrderMarks: false);
        Dictionary<ByteString, long> firstLines = [];
        for (long number = 1; reader.ReadLine() is { } text; number++)
        {
            text = text.StartsWith(ByteOrderMark, StringComparison.Ordinal) ? text[ByteOrderMark.Length..] : text;
            if (number == 1 && text.TrimStart() is not ([] or ['{', not '\0', ..]))
            {
                throw new FormatException(
                    "the file must have one JSON object on each line, in UTF-8; this one may be an array, indented, or in UTF-16");
            }

            if (string.IsNullOrWhiteSpace(text) || TryRead(number, text) is not { } line)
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

    private EntityLine? TryRead(long number, string text)
    {
        try
        {
            return EntityLine.Read(Encoding.Latin1.GetBytes(text));
        }
        catch (Exception fault) when (fault is FormatException or EntityException)
        {
            Refuse(number, fault.Message);
            return null;
        }
    }

    private async ValueTask PutAsync(long number, EntityLine line, CancellationToken cancellation)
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
        catch (RequestException)
        {
            await Console.Error.WriteLineAsync($"the import stops at line {number}; lines near it may be applied without being counted");
            throw;
        }

        if (Interlocked.Increment(ref _ended) is var ended && ended % LinesPerReport == 0)
        {
            await Console.Error.WriteLineAsync($"{ended} lines done");
        }
    }

    private void Refuse(long number, string reason)
    {
        Interlocked.Increment(ref _bad);
        Console.Error.WriteLine(TerminalText.Escape($"line {number}: {reason}"));
    }
}
