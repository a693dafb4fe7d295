using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Bases;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Backup.Upgrade;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using Google.Protobuf;
using ArchivedBytes = ActorPhysics.Wire.Protos.ArchivedBytes;
using ArchiveOwner = ActorPhysics.Wire.Protos.ArchiveOwner;

namespace ActorPhysics.Nodes.Backup.Restore;

/// <summary>What a restore is made of: a base, and the points after it through one.</summary>
/// <param name="Point">0 for the base alone.</param>
internal sealed record RestoreChoice(BaseName Base, ulong Point, BackupManifest Manifest)
{
    /// <summary>What an operator should know of the choice.</summary>
    public ImmutableArray<string> Warnings { get; init; } = [];

    /// <summary>What was erased after that point, and is not to come back.</summary>
    public ByteString LaterErasures { get; init; } = ByteString.Empty;

    /// <summary>Whether all objects were encrypted when they were checked. A later reading then takes no others.</summary>
    public bool IsEncrypted { get; init; }
}

/// <summary>Finds and fetches what an archive has for a time. It only reads, and it blocks. See docs/design/archive.md.</summary>
/// <remarks>A failing store throws <see cref="IOException"/>, and anything that keeps it from restoring <see cref="InvalidDataException"/>.</remarks>
internal sealed class ArchiveReader(ArchiveObjects archive)
{
    private const int PointsAhead = 16;

    /// <summary>Whether an argument that may also name a backup file or an unpacked backup names an archive.</summary>
    public static bool IsArchive(string address) => ArchiveStores.IsRemote(address) || Directory.Exists(Path.Combine(address, ArchiveNames.Bases));

    /// <summary>A text that changes whenever the archive gets a base or a point.</summary>
    public string DescribeEnd()
    {
        List<BaseName> bases = archive.ListBasesAsync().GetAwaiter().GetResult();
        return $"{bases.LastOrDefault()} {ArchiveNames.Point(archive.ListLastPointsAsync(bases).GetAwaiter().GetResult().LastOrDefault())}";
    }

    /// <summary>Finds the latest restore point at or before a time, and reads all that it needs to check it.</summary>
    /// <param name="time">Null for the latest.</param>
    /// <param name="stopsAtDamage">Whether the last whole point will do if damage follows it.</param>
    public RestoreChoice Find(LogTime? time, bool stopsAtDamage = false)
    {
        List<BaseName> bases = archive.ListBasesAsync().GetAwaiter().GetResult();
        if (bases.Count == 0)
        {
            throw new InvalidDataException($"The archive '{archive.Location}' has no restore point.");
        }

        // All points are listed, because a whole folder of them may be missing.
        ulong last = Math.Max(bases[^1].After, archive.ListLastPointsAsync([]).GetAwaiter().GetResult().LastOrDefault());
        List<string> damage = [];
        InvalidDataException? refusal = null;
        BaseName? tried = null;
        BaseName[] candidates = [.. bases.Where(each => time is null || each.TakenAt <= time).Reverse()];

        // After a refusal, only a base from before the clock was set back can be closer to the time.
        foreach (BaseName start in candidates.Where(each => tried is null || (time is not null && each.TakenAt > tried.Value.TakenAt)))
        {
            if (TryCheck(start, damage) is not { } chain)
            {
                continue;
            }

            (RestoreChoice choice, string? obstacle) = Follow(start, chain, last, time);
            if (chain.Suspect == Suspect.Base)
            {
                damage.Add(obstacle!);
                continue;
            }

            // The logs go on across bases, so an older base can stand in for a damaged one.
            obstacle ??= damage.Count > 0 && choice.Point <= candidates[0].After ? damage[0] : null;
            obstacle ??= time is { } asked && ArchiveTime.Between(choice.Manifest.TakenAt, asked) > ArchiveTime.MaxDistance
                ? $"It has no restore point for {ArchiveTime.Text(asked)}: that time is in a gap, or after its end."
                : null;
            if (obstacle is null || stopsAtDamage)
            {
                IEnumerable<string> passed = damage.Select(fault => $"{fault} The base of {ArchiveTime.Text(start.TakenAt)} is used instead.");
                string[] general = [.. ClockWarnings(bases, last, time), .. RivalWarnings()];
                bool isEncrypted = !archive.HasReadUnencrypted;
                return choice with { Warnings = [.. passed, .. choice.Warnings, .. EncryptionWarnings(), .. general], IsEncrypted = isEncrypted };
            }

            refusal = Refusal(string.Join(' ', damage.Union([obstacle], StringComparer.Ordinal)), choice);
            tried = start;
        }

        throw refusal ?? new InvalidDataException(damage.Count > 0
            ? $"The archive '{archive.Location}' has no whole base for that time. {string.Join(' ', damage)}"
            : $"The archive '{archive.Location}' begins at {ArchiveTime.Text(bases.Min(each => each.TakenAt))}.");
    }

    /// <summary>Writes each group's section, as <see cref="BackupState"/> reads it. The objects are checked again.</summary>
    /// <returns>The checks that are left to a replay.</returns>
    public DigestChecks Fetch(RestoreChoice choice, GroupSpool spool)
    {
        if (choice.IsEncrypted && !archive.RefusesUnencrypted)
        {
            return new ArchiveReader(archive.OnlyEncrypted()).Fetch(choice, spool);
        }

        Dictionary<GroupId, BackupGroup> wanted = choice.Manifest.Groups.ToDictionary(group => group.Id);
        HashSet<GroupId> replayed = [];
        HashSet<GroupId> begun = [];
        void Begin(BackupGroup end, LogIndex from)
        {
            begun.Add(end.Id);
            if ((end.Index > from || (end.HasLog && MayErase(choice, end))) && replayed.Add(end.Id))
            {
                spool.Append(end.Id, output => output.Write(BackupState.ReplayHeader(end)));
            }
        }

        StoredBase start = OpenBase(choice.Base);
        PointChain chain = ReadBase(start, checksAll: false);
        foreach (BackupGroup group in chain.Manifest.Groups.Where(group => wanted.ContainsKey(group.Id)))
        {
            Begin(wanted[group.Id], group.Index);
            spool.Append(group.Id, start);
        }
        void Add(Wire.Protos.ArchivedLog log, byte[] framed)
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

        var checks = new DigestChecks(spool);
        BackupManifest reached = chain.Manifest;
        foreach (RestorePoint point in PointsAfter(choice.Base, choice.Point))
        {
            chain.CheckOrigin(point);
            chain.ReadLogs(point, Add);
            reached = point.Manifest;
            if (!chain.IsLinked(point))
            {
                checks.Add(point, replayed);
            }
        }

        BackupGroup[] shards = [.. choice.Manifest.Groups.Where(group => replayed.Contains(group.Id) && MayErase(choice, group))];
        ErasureFrames.Append(spool, choice.Manifest, shards, choice.LaterErasures);
        return reached.Groups.SequenceEqual(choice.Manifest.Groups) ? checks
            : throw new InvalidDataException($"The archive '{archive.Location}' no longer has the restore point that was chosen.");
    }

    /// <summary>Writes what was chosen as a backup file.</summary>
    public void Export(RestoreChoice choice, GroupSpool spool, Stream output)
    {
        Fetch(choice, spool).Run();
        WriteFile(new BackupSections(archive.Location, choice.Manifest, spool.OpenRead), output);
    }

    public static void WriteFile(BackupSections backup, Stream output)
    {
        using var writer = new BackupWriter(output, CancellationToken.None);
        writer.BeginAsync(backup.Manifest).GetAwaiter().GetResult();
        byte[] chunk = new byte[1024 * 1024];
        foreach (BackupGroup group in backup.Manifest.Groups)
        {
            using Stream section = backup.Open(group.Id);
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

    /// <summary>Covers all that has been read so far.</summary>
    public string[] EncryptionWarnings() => archive is { Keys.Current: not null, HasReadUnencrypted: true }
        ? ["Objects of that time are not encrypted, so the key cannot show that nobody has changed them."]
        : [];

    /// <summary>Only the groups of spaces lack a name, and a manifest does not say which of them hold entities.</summary>
    private static bool MayErase(RestoreChoice choice, BackupGroup group) => !choice.LaterErasures.IsEmpty && group.Name.Length == 0;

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
    private PointChain? TryCheck(BaseName start, List<string> damage)
    {
        try
        {
            return ReadBase(OpenBase(start), checksAll: true);
        }
        catch (InvalidDataException fault)
        {
            // Differential bases share the damage of their full one.
            damage.Remove(fault.Message);
            damage.Add(fault.Message);
            return null;
        }
    }

    private StoredBase OpenBase(BaseName name) => StoredBase.OpenAsync(archive, name).GetAwaiter().GetResult();

    private PointChain ReadBase(StoredBase source, bool checksAll)
    {
        BaseName start = source.Name;
        ArchivedBytes stored = source.File;
        BackupManifest manifest = source.ReadManifest(checksAll);
        ArchiveOwner own = ArchiveOwners.Of(manifest);
        ArchiveOwner? owner = archive.FindOwnerAsync().GetAwaiter().GetResult();
        if (ArchiveOwners.Differ(owner, own))
        {
            throw PointChain.Foreign(start.ToString(), ArchiveNames.Owner);
        }

        // Without the owner's name, the base's first point says whose archive this is.
        if (owner is null && archive.FindPointAsync(start.After, owner).GetAwaiter().GetResult() is { } first
            && ArchiveOwners.Differ(ArchiveOwners.Of(first.Manifest), own))
        {
            throw PointChain.Foreign(start.ToString(), ArchiveNames.Point(start.After));
        }

        if (stored.Link is { } link && archive.FindPointAsync(link.LaterPoint, own).GetAwaiter().GetResult() is { } later && later.Id != link.LaterId)
        {
            throw PointChain.Forked(ArchiveNames.Point(later.Number), start.ToString());
        }

        return new PointChain(archive, start, manifest, stored.Link);
    }

    /// <summary>It also looks at the first point after the time, which vouches for the one before.</summary>
    /// <returns>The last whole point up to the time, and the damage that comes next, if any.</returns>
    private (RestoreChoice Choice, string? Damage) Follow(BaseName start, PointChain chain, ulong last, LogTime? time)
    {
        RestoreChoice choice = new(start, Point: 0, chain.Manifest);
        RestoreChoice earlier = choice;
        bool isPast = false;
        try
        {
            foreach (RestorePoint point in PointsAfter(start, last))
            {
                chain.CheckOrigin(point);
                isPast = point.Time > time || choice.Manifest.TakenAt == time;
                if (!point.Continues(start))
                {
                    string reason = point.Gaps.LastOrDefault()?.Reason ?? "the log has a break";
                    string warning = $"The points from {ArchiveTime.Text(point.Time)} on need another base: {reason}.";
                    choice = isPast ? choice : choice with { Warnings = choice.Warnings.Add(warning) };
                    break;
                }

                if (!isPast || choice.Point == 0 || !chain.IsLinked(point))
                {
                    chain.ReadLogs(point);
                }

                if (isPast)
                {
                    break;
                }

                earlier = choice;
                choice = chain.IsAfterBase(point) ? ChoiceOf(start, chain.Manifest, point) : choice;
            }
        }
        catch (InvalidDataException fault)
        {
            if (chain.Suspect != Suspect.None)
            {
                return (earlier, fault.Message);
            }

            // A restore to the very time of a whole point must not need the damaged one after it.
            if (!isPast && choice.Manifest.TakenAt != time)
            {
                return (choice, fault.Message);
            }
        }

        bool hasOlderStates = choice.Point > 0 && choice.Manifest.Groups.Any(group => !group.HasLog);
        string causal = $"Causal spaces are restored as of the base, which is of {ArchiveTime.Text(start.TakenAt)}.";
        return (hasOlderStates ? choice with { Warnings = choice.Warnings.Add(causal) } : choice, null);
    }

    private static RestoreChoice ChoiceOf(BaseName start, BackupManifest based, RestorePoint point) =>
        new(start, point.Number, point.Manifest with { Gaps = [.. point.Manifest.Gaps.Union(based.Gaps)] })
        {
            Warnings = point.IsContested ? [$"Two copies of the cluster ran at that time. This is the data of {point.Writer?.Name}."] : [],
        };

    /// <summary>A note stays when the cluster that wrote the archive has stopped, and the refused one went on.</summary>
    private string[] RivalWarnings() =>
        archive.FindWholeAsync(ArchiveNames.Rival, Wire.Protos.RivalNote.Parser).GetAwaiter().GetResult() is { Refused: true } note
            ? [$"A cluster with another history ({note.Name}) has tried to go on with this archive, which does not have its writes."]
            : [];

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
}
