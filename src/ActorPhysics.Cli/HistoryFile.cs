using System.Text;
using ActorPhysics.Checking.Causal;
using ActorPhysics.Checking.Histories;

namespace ActorPhysics.Cli;

/// <summary>Reads a history from a file or from the standard input, piece by piece.</summary>
internal static class HistoryFile
{
    private const int PieceBytes = 256 * 1024;

    /// <param name="path">A name that ends in .edn, .json, .jsonl or .txt (the plain notation of <see cref="PlainTransactions"/>) tells the notation; else, and for - (the standard input), the first bytes tell it.</param>
    /// <returns>Why it cannot be read; null where it can.</returns>
    public static HistoryFault? Read(string path, CheckMemory memory, out IReadOnlyList<Operation> operations)
    {
        operations = [];
        Stream stream;
        try
        {
            stream = path == "-" ? Console.OpenStandardInput() : File.OpenRead(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return new HistoryFault(0, failure.Message);
        }

        using (stream)
        {
            if (Path.GetExtension(path).Equals(".txt", StringComparison.OrdinalIgnoreCase) && IsPlainNotation(path))
            {
                PlainTransactions.TryRead(File.ReadAllText(path), out operations, out HistoryFault? fault);
                return fault;
            }

            var pairing = new EventPairing();
            HistoryReader? reader = null;
            foreach (ReadOnlyMemory<byte> bytes in Utf8Pieces(stream))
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

    /// <summary>Converts UTF-16 with a byte-order mark, which Windows PowerShell writes. A piece is valid until the next is read.</summary>
    private static IEnumerable<ReadOnlyMemory<byte>> Utf8Pieces(Stream stream)
    {
        byte[] buffer = new byte[PieceBytes];
        int read = stream.ReadAtLeast(buffer, PieceBytes, throwOnEndOfStream: false);
        Decoder? utf16 = buffer switch
        {
            [0xFF, 0xFE, ..] => Encoding.Unicode.GetDecoder(),
            [0xFE, 0xFF, ..] => Encoding.BigEndianUnicode.GetDecoder(),
            _ => null,
        };
        char[] characters = utf16 is null ? [] : new char[PieceBytes];
        for (; read > 0; read = stream.Read(buffer))
        {
            yield return utf16 is null ? buffer.AsMemory(0, read) : Encoding.UTF8.GetBytes(characters, 0, utf16.GetChars(buffer, 0, read, characters, 0));
        }
    }

    private static HistoryFormat FormatOf(string path, ReadOnlySpan<byte> beginning) => Path.GetExtension(path) switch
    {
        ".edn" => HistoryFormat.Edn,
        ".json" or ".jsonl" => HistoryFormat.Json,
        _ => HistoryReader.Sniff(beginning),
    };
}
