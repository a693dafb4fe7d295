using System.Buffers.Binary;
using System.Collections.Immutable;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Wire.Archive;
using ActorPhysics.Wire.Backup;
using ArchivedLog = ActorPhysics.Wire.Protos.ArchivedLog;

namespace ActorPhysics.Hosting.Archive;

/// <summary>What a restore is made of: a base, and the points after it through one.</summary>
/// <param name="Point">0 for the base alone.</param>
internal sealed record RestoreChoice(BaseName Base, ulong Point, BackupManifest Manifest)
{
    /// <summary>What an operator should know of the choice.</summary>
    public ImmutableArray<string> Warnings { get; init; } = [];
}

/// <summary>Finds and fetches what an archive has for a time. It only reads, and it blocks. See docs/design/archive.md.</summary>
/// <remarks>A failing store throws <see cref="IOException"/>, and anything that keeps it from restoring <see cref="InvalidDataException"/>.</remarks>
internal sealed class ArchiveReader(ArchiveObjects archive)
{
    private const int PointsAhead = 16;

    /// <summary>Whether an argument that may also name a backup file or an unpacked backup names an archive.</summary>
    public static bool IsArchive(string address) => ArchiveStores.IsRemote(address) || Directory.Exists(Path.Combine(address, ArchiveNames.Bases));

    /// <summary>Finds the latest restore point at or before a time, and reads all that it needs to check it.</summary>
    /// <param name="time">Null for the latest.</param>
    public RestoreChoice Find(LogTime? time)
    {
        List<BaseName> bases = archive.ListBasesAsync().GetAwaiter().GetResult();
        if (bases.Count == 0)
        {
            throw new InvalidDataException($"The archive '{archive.Location}' has no restore point.");
        }

        ulong last = archive.ListLastPointsAsync(bases).GetAwaiter().GetResult().LastOrDefault(bases[^1].After);
        List<string> damage = [];
        InvalidDataException? refusal = null;
        BaseName? tried = null;
        BaseName[] candidates = [.. bases.Where(each => time is null || each.TakenAt <= time).Reverse()];

        // After a refusal, only a base from before the clock was set back can be closer to the time.
        foreach (BaseName start in candidates.Where(each => tried is null || (time is not null && each.TakenAt > tried.Value.TakenAt)))
        {
            if (TryCheck(start, damage) is not { } manifest)
            {
                continue;
            }

            (RestoreChoice choice, string? obstacle) = Follow(new RestoreChoice(start, Point: 0, manifest), last, time);

            // The logs go on across bases, so an older base can stand in for a damaged one.
            obstacle ??= damage.Count > 0 && choice.Point <= candidates[0].After ? damage[0] : null;
            obstacle ??= time is { } asked && ArchiveTime.Between(choice.Manifest.TakenAt, asked) > ArchiveTime.MaxDistance
                ? $"It has no restore point for {ArchiveTime.Text(asked)}: that time is in a gap, or after its end."
                : null;
            if (obstacle is null)
            {
                return choice with { Warnings = [.. damage, .. choice.Warnings, .. ClockWarnings(bases, last, time)] };
            }

            refusal = Refusal(obstacle, choice);
            tried = start;
        }

        throw refusal ?? new InvalidDataException(damage.Count > 0
            ? $"The archive '{archive.Location}' has no whole base for that time. {string.Join(' ', damage)}"
            : $"The archive '{archive.Location}' begins at {ArchiveTime.Text(bases.Min(each => each.TakenAt))}.");
    }

    /// <summary>Writes each group's section, as <see cref="BackupState"/> reads it.</summary>
    public void Fetch(RestoreChoice choice, GroupSpool spool)
    {
        Dictionary<GroupId, BackupGroup> wanted = choice.Manifest.Groups.ToDictionary(group => group.Id);
        HashSet<GroupId> replayed = [];
        HashSet<GroupId> begun = [];
        void Begin(BackupGroup end, LogIndex from)
        {
            begun.Add(end.Id);
            if (end.Index > from && replayed.Add(end.Id))
            {
                spool.Append(end.Id, output => output.Write(BackupState.ReplayHeader(end)));
            }
        }

        ReadBase(choice.Base, (group, reader) =>
        {
            if (!wanted.TryGetValue(group.Id, out BackupGroup? end))
            {
                reader.CopySection(Stream.Null);
                return;
            }

            Begin(end, group.Index);
            spool.Append(group.Id, output => reader.CopySection(output));
        });
        foreach ((ArchivedLog log, byte[] framed) in PointsAfter(choice.Base, choice.Point).SelectMany(LogsOf))
        {
            var group = new GroupId(log.Group);
            if (!log.BirthState.IsEmpty && !begun.Contains(group) && wanted.TryGetValue(group, out BackupGroup? end))
            {
                Begin(end, LogIndex.Zero);
                spool.Append(group, log.BirthState.WriteTo);
            }

            if (replayed.Contains(group))
            {
                spool.Append(group, output => output.Write(framed));
            }
        }
    }

    /// <summary>Writes what was chosen as a backup file.</summary>
    public void Export(RestoreChoice choice, GroupSpool spool, Stream output)
    {
        Fetch(choice, spool);
        using var writer = new BackupWriter(output, CancellationToken.None);
        writer.BeginAsync(choice.Manifest).GetAwaiter().GetResult();
        byte[] chunk = new byte[1024 * 1024];
        foreach (BackupGroup group in choice.Manifest.Groups)
        {
            using Stream section = spool.OpenRead(group.Id);
            int length;
            do
            {
                length = section.ReadAtLeast(chunk, chunk.Length, throwOnEndOfStream: false);
                writer.WriteChunkAsync(chunk.AsMemory(0, length)).GetAwaiter().GetResult();
            }
            while (length > 0);
        }

        writer.CompleteAsync().GetAwaiter().GetResult();
    }

    private InvalidDataException Refusal(string obstacle, RestoreChoice whole) => new(
        $"The archive '{archive.Location}' cannot restore that time. {obstacle} "
        + $"The latest whole point before it is {ArchiveTime.Text(whole.Manifest.TakenAt)}.");

    private IEnumerable<string> ClockWarnings(List<BaseName> bases, ulong last, LogTime? time)
    {
        try
        {
            return time is not { } asked ? [] : archive.ReadPointAsync(last).GetAwaiter().GetResult().GapsAmong(bases)
                .Where(gap => gap.Repeats(asked))
                .Select(gap => $"The clock was set back from {ArchiveTime.Text(gap.From)} to {ArchiveTime.Text(gap.Until)}, so that time may "
                    + "have come twice. Check that the data is of the time that you mean.");
        }
        catch (InvalidDataException)
        {
            // The last point is damaged, and this restore does not need it.
            return [];
        }
    }

    /// <summary>Null if the base is damaged, which is added to <paramref name="damage"/>.</summary>
    private BackupManifest? TryCheck(BaseName start, List<string> damage)
    {
        try
        {
            return ReadBase(start, static (_, reader) => reader.CopySection(Stream.Null));
        }
        catch (InvalidDataException fault)
        {
            damage.Add(fault.Message);
            return null;
        }
    }

    private BackupManifest ReadBase(BaseName start, Action<BackupGroup, BackupReader> readState)
    {
        using var file = new PartReader(archive, archive.ReadBaseAsync(start).GetAwaiter().GetResult());
        return BackupFile.Read(file, start.ToString(), readState);
    }

    /// <returns>The last whole point up to the time, and the damage that comes next, if any.</returns>
    private (RestoreChoice Choice, string? Damage) Follow(RestoreChoice start, ulong last, LogTime? time)
    {
        Dictionary<GroupId, LogIndex> based = start.Manifest.Groups.ToDictionary(group => group.Id, group => group.Index);
        RestoreChoice choice = start;
        try
        {
            // A restore to the very time of a whole point must not need the damaged one after it.
            using IEnumerator<RestorePoint> points = PointsAfter(start.Base, last).GetEnumerator();
            while (choice.Manifest.TakenAt != time && points.MoveNext() && points.Current is var point && (time is null || point.Time <= time))
            {
                if (!point.Continues(start.Base))
                {
                    string reason = point.Gaps.LastOrDefault()?.Reason ?? "the log has a break";
                    choice = choice with { Warnings = [$"The points from {ArchiveTime.Text(point.Time)} on need another base: {reason}."] };
                    break;
                }

                using var logs = new PartReader(archive, point.Logs);
                logs.CopyTo(Stream.Null);

                // A point may have been cut before the base, although it was stored later.
                if (point.Manifest.Groups.All(group => group.Index >= based.GetValueOrDefault(group.Id)))
                {
                    BackupManifest manifest = point.Manifest with { Gaps = [.. point.Manifest.Gaps.Union(start.Manifest.Gaps)] };
                    choice = start with { Point = point.Number, Manifest = manifest };
                }
            }
        }
        catch (InvalidDataException fault)
        {
            return (choice, fault.Message);
        }

        bool hasOlderStates = choice.Point > 0 && choice.Manifest.Groups.Any(group => !group.HasLog);
        string causal = $"Causal spaces are restored as of the base, which is of {ArchiveTime.Text(start.Base.TakenAt)}.";
        return (hasOlderStates ? choice with { Warnings = choice.Warnings.Add(causal) } : choice, null);
    }

    private IEnumerable<RestorePoint> PointsAfter(BaseName start, ulong last)
    {
        IEnumerable<ulong> Numbers()
        {
            for (ulong number = start.After + 1; number <= last; number++)
            {
                yield return number;
            }
        }

        return ReadAhead.Of(Numbers(), PointsAhead, archive.ReadPointAsync);
    }

    /// <summary>Each message also comes as it is stored, after its length.</summary>
    private IEnumerable<(ArchivedLog Log, byte[] Framed)> LogsOf(RestorePoint point)
    {
        using var logs = new PartReader(archive, point.Logs);
        byte[] length = new byte[sizeof(int)];
        while (logs.Position < logs.Length)
        {
            logs.ReadExactly(length);
            byte[] framed = new byte[length.Length + BinaryPrimitives.ReadInt32LittleEndian(length)];
            length.CopyTo(framed, 0);
            logs.ReadExactly(framed.AsSpan(length.Length));
            yield return (ArchivedLog.Parser.ParseFrom(framed.AsSpan(length.Length)), framed);
        }
    }
}
