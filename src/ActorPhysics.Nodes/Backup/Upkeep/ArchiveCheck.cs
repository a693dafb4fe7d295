using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Backup.Upkeep;

/// <summary>Reads an archive's objects to find those that are damaged, missing or of another history. It replays nothing.</summary>
/// <param name="rest">Is awaited between reads.</param>
/// <param name="damagedParts">The part at which each base has failed. It is read first, so that a damaged base is not downloaded again.</param>
internal sealed class ArchiveCheck(ArchiveObjects archive, Protos.ArchiveOwner? owner, Func<Task> rest, Dictionary<BaseName, string> damagedParts)
{
    private const int PointsAtOnce = 8;

    // Differential bases share their full one.
    private readonly Dictionary<BaseName, string?> _damageOfBases = [];
    private readonly Dictionary<BaseName, ulong> _pointsBeforeBases = [];

    /// <param name="rest">Null to read without pauses.</param>
    public static async Task<ArchiveCheck> OpenAsync(
        ArchiveObjects archive, Func<Task>? rest = null, Dictionary<BaseName, string>? damagedParts = null) =>
        new(archive, await archive.FindOwnerAsync().ConfigureAwait(false), rest ?? (static () => Task.CompletedTask), damagedParts ?? []);

    /// <summary>What is pruned meanwhile counts as missing, and <see cref="ArchiveDamage"/> leaves it out.</summary>
    public async Task<Protos.CheckReport> RunAsync(LogTime now)
    {
        var report = new Protos.CheckReport { TimeMs = now.UnixMilliseconds };
        List<BaseName> bases = await archive.ListBasesAsync().ConfigureAwait(false);
        ulong last = (await archive.ListLastPointsAsync([]).ConfigureAwait(false)).LastOrDefault();
        foreach ((int index, BaseName name) in bases.Index())
        {
            if (await FindDamageAsync(name).ConfigureAwait(false) is { } reason)
            {
                report.Bases.Add(new Protos.DamagedBase { Name = name.ToString(), Reason = reason });
            }

            if (await FindDamagedPointAsync(name, index + 1 < bases.Count ? bases[index + 1].After : last).ConfigureAwait(false) is { } point)
            {
                report.Points.Add(point);
            }
        }

        return report;
    }

    /// <summary>Null if the base is whole, and so is the full one that it needs.</summary>
    public async Task<string?> FindDamageAsync(BaseName name)
    {
        if (_damageOfBases.TryGetValue(name, out string? damage))
        {
            return damage;
        }

        try
        {
            Protos.ArchivedBytes file = await archive.ReadBaseAsync(name).ConfigureAwait(false);
            RequireOwn(file.Link?.Owner, name.ToString());
            _pointsBeforeBases[name] = file.Link?.Previous ?? 0;
            if (damagedParts.TryGetValue(name, out string? suspect))
            {
                await archive.ReadAsync(suspect).ConfigureAwait(false);
            }

            damage = BaseName.Parse(file.FullBase) is { } full ? await FindDamageAsync(full).ConfigureAwait(false) : null;
            if (damage is null)
            {
                await ReadPartsAsync(file, beforeEach: part => damagedParts[name] = part).ConfigureAwait(false);
                damagedParts.Remove(name);
            }
        }
        catch (InvalidDataException fault)
        {
            damage = fault.Message;
        }

        _damageOfBases[name] = damage;
        return damage;
    }

    /// <summary>The points after the first damaged one cannot be restored either, so they are not read.</summary>
    private async Task<Protos.DamagedPoint?> FindDamagedPointAsync(BaseName start, ulong last)
    {
        Queue<Task<RestorePoint>> reads = [];
        ulong previous = _pointsBeforeBases.GetValueOrDefault(start);
        LogTime whole = start.TakenAt;
        for (ulong number = start.After + 1; number <= last; number++)
        {
            if (reads.Count == 0)
            {
                await rest().ConfigureAwait(false);
                for (ulong next = number; next <= last && reads.Count < PointsAtOnce; next++)
                {
                    reads.Enqueue(archive.ReadPointAsync(next));
                }
            }

            try
            {
                RestorePoint point = await reads.Dequeue().ConfigureAwait(false);
                await CheckAsync(point, previous).ConfigureAwait(false);
                previous = point.Id;
                whole = point.Continues(start) ? LogTime.Max(whole, point.Time) : whole;
            }
            catch (InvalidDataException fault)
            {
                return new Protos.DamagedPoint { Number = number, Reason = fault.Message, WholeThroughMs = whole.UnixMilliseconds };
            }
        }

        return null;
    }

    private Task CheckAsync(RestorePoint point, ulong previous)
    {
        RequireOwn(ArchiveOwners.Of(point.Manifest), ArchiveNames.Point(point.Number));
        return ArchiveOwners.Differ(point.Previous, previous)
            ? throw PointChain.Forked(ArchiveNames.Point(point.Number), ArchiveNames.Point(point.Number - 1))
            : ReadPartsAsync(point.Logs);
    }

    private async Task ReadPartsAsync(Protos.ArchivedBytes bytes, Action<string>? beforeEach = null)
    {
        for (uint number = 0; number < bytes.Parts; number++)
        {
            await rest().ConfigureAwait(false);
            string part = ArchiveNames.Part(bytes.Folder, number);
            beforeEach?.Invoke(part);
            await archive.ReadAsync(part).ConfigureAwait(false);
        }
    }

    private void RequireOwn(Protos.ArchiveOwner? writer, string name)
    {
        if (ArchiveOwners.Differ(owner, writer))
        {
            throw PointChain.Foreign(name, ArchiveNames.Owner);
        }
    }
}
