using System.Text;

namespace ActorPhysics.Hosts.Tests.Entities.People;

/// <summary>Searches files for a text, also inside RocksDB's compressed blocks. It uses neither the product's code nor RocksDB.</summary>
internal static class FileSearch
{
    private const byte Lz4Block = 4;
    private const int MinMatch = 4;

    public static IEnumerable<string> Find(string folder, string text)
    {
        while (true)
        {
            try
            {
                return [.. Directory.GetFiles(folder, "*", SearchOption.AllDirectories).Where(file => Has(file, text))];
            }
            catch (IOException fault) when (fault is FileNotFoundException or DirectoryNotFoundException && Directory.Exists(folder))
            {
                // The node has moved a file, perhaps to a place that was searched already.
            }
        }
    }

    public static bool Has(string file, string text)
    {
        // Closing a lock file would end this process's lock on it.
        if (file.EndsWith("lock", StringComparison.OrdinalIgnoreCase))
        {
            return false;
        }

        using var input = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        byte[] bytes = new byte[input.Length];
        input.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        byte[] wanted = Encoding.UTF8.GetBytes(text);
        return bytes.AsSpan().IndexOf(wanted) >= 0 || (file.EndsWith(".sst", StringComparison.Ordinal) && AnyBlockHas(bytes, wanted));
    }

    /// <summary>A block is its length as a varint, its LZ4 sequences and its type. Each offset is tried as the start of one.</summary>
    private static bool AnyBlockHas(byte[] table, byte[] wanted)
    {
        byte[] block = new byte[1 << 21];
        for (int start = 0; start < table.Length - 4; start++)
        {
            int at = start;
            int length = 0;
            for (int shift = 0; shift < 21 && (at == start || table[at - 1] >= 0x80); shift += 7)
            {
                length |= (table[at++] & 0x7F) << shift;
            }

            if (TryInflate(table, at, block.AsSpan(0, length)) && block.AsSpan(0, length).IndexOf(wanted) >= 0)
            {
                return true;
            }
        }

        return false;
    }

    private static bool TryInflate(byte[] table, int at, Span<byte> block)
    {
        for (int filled = 0; at < table.Length;)
        {
            byte token = table[at++];
            int literals = ReadLength(token >> 4);
            if (at + literals + 2 > table.Length || !table.AsSpan(at, literals).TryCopyTo(block[filled..]))
            {
                return false;
            }

            at += literals;
            filled += literals;
            if (filled == block.Length)
            {
                return table[at] == Lz4Block;
            }

            int distance = table[at++] | (table[at++] << 8);
            int end = filled + ReadLength(token & 15) + MinMatch;
            if (distance == 0 || distance > filled || end > block.Length)
            {
                return false;
            }

            for (; filled < end; filled++)
            {
                block[filled] = block[filled - distance];
            }
        }

        return false;

        int ReadLength(int length)
        {
            for (bool goesOn = length == 15; goesOn && at < table.Length; goesOn = table[at++] == 255)
            {
                length += table[at];
            }

            return length;
        }
    }
}
