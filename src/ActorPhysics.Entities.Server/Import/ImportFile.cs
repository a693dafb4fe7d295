using System.IO.Hashing;
using System.Text;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

/// <param name="Number">From 1. It is negative for a line that is in no file.</param>
/// <param name="Position">The bytes of the file up to its end.</param>
internal readonly record struct NumberedLine(long Number, EntityLine Line, long Position);

/// <summary>The JSON Lines of an import, which may be read several times.</summary>
/// <param name="file">It can seek.</param>
internal sealed class ImportFile(Stream file)
{
    public long Bytes => file.Length;

    /// <summary>The lines that are well formed.</summary>
    public IEnumerable<NumberedLine> GoodLines => Read(static (_, _) => { });

    /// <summary>A hash of the file and of what else decides the result. It is never 0.</summary>
    public ulong DigestWith(string options)
    {
        var hash = new XxHash64();
        file.Position = 0;
        hash.Append(file);
        hash.Append(Encoding.UTF8.GetBytes(options));
        return hash.GetCurrentHashAsUInt64() | 1;
    }

    /// <param name="refuse">Gets the number of each other line, and the reason.</param>
    /// <exception cref="FormatException">The file is empty, or has another format.</exception>
    public IEnumerable<NumberedLine> Read(Action<long, string> refuse)
    {
        file.Position = 0;
        var lines = new ByteLines(file);
        Dictionary<ByteString, long> firstLines = [];
        NumberedLine? first = null;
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
            if (trimmed.IsEmpty || TryRead(number, text, refuse) is not { } line)
            {
                continue;
            }

            first ??= new NumberedLine(number, line, lines.Position);
            if (FindMixture(line, first.Value) is { } mixture)
            {
                refuse(number, $"{line.Key.ToStringUtf8()} {mixture}");
            }
            else if (firstLines.TryAdd(line.Key, number))
            {
                yield return new NumberedLine(number, line, lines.Position);
            }
            else
            {
                refuse(number, $"{line.Key.ToStringUtf8()} is in line {firstLines[line.Key]} too.");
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

    private static string? FindMixture(EntityLine line, NumberedLine first) =>
        (line.Contents, first.Line.Contents) switch
        {
            (null, not null) => $"has only a state, and line {first.Number} is from a backup. Import them apart.",
            (not null, null) => $"is from a backup, and line {first.Number} has only a state. Import them apart.",
            _ when line.AsOf != first.Line.AsOf =>
                $"is of another time than line {first.Number}. Export all from one backup, with the same --at.",
            _ => null,
        };

    private static EntityLine? TryRead(long number, ReadOnlyMemory<byte> text, Action<long, string> refuse)
    {
        try
        {
            return EntityLine.Read(text);
        }
        catch (Exception fault) when (fault is FormatException or EntityException)
        {
            refuse(number, fault.Message);
            return null;
        }
    }
}
