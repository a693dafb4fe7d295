using System.Text;
using ActorPhysics.Entities;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Cli.Entities;

/// <summary>Finds the lines whose entities repeat a timer or a message once they are put back, and may so reach other entities.</summary>
internal sealed class RepeatingLines
{
    // A timer may fall due while the import runs.
    private static readonly TimeSpan LookAhead = TimeSpan.FromHours(1);

    private static readonly byte[][] QuotedMembers = [.. EntityContents.Members.Select(member => Encoding.UTF8.GetBytes($"\"{member}\""))];

    private long _count;

    public static bool Repeats(PutBack? contents)
    {
        ulong latest = (ulong)(DateTimeOffset.UtcNow + LookAhead).ToUnixTimeMilliseconds();
        return contents is not null
            && (contents.Timers.Any(timer => timer.Due <= latest) || contents.Awaited.Concat(contents.Sent).Any(work => work.Send.HasEntity));
    }

    /// <summary>Whether the file may have such a line beside another one. It is read ahead, and then rewound. A pipe may have anything.</summary>
    public static bool MayBeAmongOthers(Stream file)
    {
        if (!file.CanSeek)
        {
            return true;
        }

        var lines = new ByteLines(file);
        long count = 0;
        bool isFound = false;
        try
        {
            while (!(isFound && count > 1) && lines.TryRead(out ReadOnlyMemory<byte> text))
            {
                count += text.Span.Contains((byte)'{') ? 1 : 0;
                isFound = isFound || Repeats(text);
            }
        }
        catch (FormatException)
        {
            // The import ends at that line too, and says why.
        }

        file.Position = 0;
        return isFound && count > 1;
    }

    /// <summary>Thread-safe.</summary>
    public void Count(PutBack? contents) => Interlocked.Add(ref _count, Repeats(contents) ? 1 : 0);

    public void AdviseOneImport()
    {
        if (_count > 0)
        {
            Console.Error.WriteLine(
                $"{_count} entities repeat a timer or a message once they are put back. If that reaches entities that you put back too, import "
                + "all of them as one file, or within one 'actorphysics outbox pause --timers'. Otherwise those can miss or double its work.");
        }
    }

    private static bool Repeats(ReadOnlyMemory<byte> text)
    {
        // A line with only a state need not be parsed.
        if (!Array.Exists(QuotedMembers, member => text.Span.IndexOf(member) >= 0))
        {
            return false;
        }

        try
        {
            return Repeats(EntityLine.Read(text[Math.Max(0, text.Span.IndexOf((byte)'{'))..]).Contents);
        }
        catch (Exception fault) when (fault is FormatException or EntityException)
        {
            return false;
        }
    }
}
