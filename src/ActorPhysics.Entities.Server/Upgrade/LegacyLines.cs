using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Import;

namespace ActorPhysics.Entities.Server.Upgrade;

/// <summary>Finds the lines of release 0.5.0 whose repeats a receiver may ignore, since its receipts of that release have no time.</summary>
internal sealed class LegacyLines
{
    private const string Consequence = "A receiver that is put back may ignore a repeat that it had handled before the last node was upgraded.";

    private long _withoutClock;
    private ulong _earliestSender = ulong.MaxValue;
    private ulong _latestLine;

    /// <summary>Call from one thread.</summary>
    public void Add(EntityLine line)
    {
        _latestLine = Math.Max(_latestLine, line.AsOf);
        if (line.Contents is { } contents && RepeatingLines.Repeats(contents) && ImportedWork.IsOfLegacyShard(contents))
        {
            _withoutClock += line is { Clock: 0, OnlyResends: false } ? 1 : 0;
            _earliestSender = Math.Min(_earliestSender, line.AsOf);
        }
    }

    public void Warn(TextWriter notes)
    {
        if (_withoutClock > 0)
        {
            notes.WriteLine(
                $"{_withoutClock} lines that repeat a timer or request were exported by the tool of release 0.5.0. {Consequence} Export the "
                + "backup with this tool, and import it again.");
        }
        else if (_earliestSender < _latestLine)
        {
            notes.WriteLine(
                $"Some lines of release 0.5.0 are from an earlier backup than others. {Consequence} Import all lines from one backup, or "
                + "correct the states that such messages have reached.");
        }
    }
}
