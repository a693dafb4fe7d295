using System.Text;
using ActorPhysics.Checking.Causal;
using ActorPhysics.Checking.Histories;

namespace ActorPhysics.Cli;

/// <summary>Reads a history from a file or from the standard input, piece by piece.</summary>
internal static class HistoryFile
{
    private const int PieceLength = 256 * 1024;

    // It is strict, because replacement characters would make different values equal.
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    /// <param name="path">A name that ends in .edn, .json, .jsonl or .txt (the plain notation of <see cref="PlainTransactions"/>) tells the notation; else, and for - (the standard input), the first bytes tell it.</param>
    /// <returns>Why it cannot be read; null where it can.</returns>
    public static HistoryFault? Read(string path, CheckMemory memory, out IReadOnlyList<Operation> operations)
    {
        operations = [];
        try
        {
            using Stream stream = path == "-" ? Console.OpenStandardInput() : File.OpenRead(path);
            using var text = new StreamReader(stream, Utf8, detectEncodingFromByteOrderMarks: true, PieceLength);
            if (Path.GetExtension(path).Equals(".txt", StringComparison.OrdinalIgnoreCase) && IsPlainNotation(path))
            {
                PlainTransactions.TryRead(text.ReadToEnd(), out operations, out HistoryFault? fault);
                return fault;
            }

            return ReadEvents(path, text, memory, out operations);
        }
        catch (DecoderFallbackException)
        {
            return new HistoryFault(0, "the file is not UTF-8 text; save it as UTF-8");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return new HistoryFault(0, failure.Message);
        }
    }

    private static HistoryFault? ReadEvents(
        string path, StreamReader text, CheckMemory memory, out IReadOnlyList<Operation> operations)
    {
        operations = [];
        var pairing = new EventPairing();
        HistoryReader? reader = null;
        foreach (ReadOnlyMemory<byte> bytes in Utf8Pieces(text))
        {
            memory.ThrowIfExhausted();
            ReadOnlySpan<byte> piece = bytes.Span;
            reader ??= new HistoryReader(FormatOf(path, piece));
            while (reader.TryRead(ref piece, out OperationEvent next))
            {
                if (pairing.Add(next) is { } orphan)
                {
                    return orphan;
                }
            }

            if (reader.Fault is { } malformed)
            {
                return malformed;
            }
        }

        operations = pairing.Operations();
        return reader?.End();
    }

    private static bool IsPlainNotation(string path)
    {
        using StreamReader text = File.OpenText(path);
        int first;
        do
        {
            first = text.Read();
        }
        while (first >= 0 && char.IsWhiteSpace((char)first));
        return first is 'r' or 'w';
    }

    /// <summary>A piece is valid until the next is read.</summary>
    private static IEnumerable<ReadOnlyMemory<byte>> Utf8Pieces(StreamReader text)
    {
        char[] characters = new char[PieceLength];
        byte[] bytes = new byte[Utf8.GetMaxByteCount(PieceLength)];
        Encoder encoder = Utf8.GetEncoder();
        for (int read; (read = text.ReadBlock(characters)) > 0;)
        {
            yield return bytes.AsMemory(0, encoder.GetBytes(characters.AsSpan(0, read), bytes, flush: false));
        }
    }

    private static HistoryFormat FormatOf(string path, ReadOnlySpan<byte> beginning) => Path.GetExtension(path) switch
    {
        ".edn" => HistoryFormat.Edn,
        ".json" or ".jsonl" => HistoryFormat.Json,
        _ => HistoryReader.Sniff(beginning),
    };
}
