using System.Buffers.Binary;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Export;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using ArchivedLog = ActorPhysics.Wire.Protos.ArchivedLog;
using BaseLink = ActorPhysics.Wire.Protos.BaseLink;

namespace ActorPhysics.Nodes.Backup.Restore;

/// <summary>What else may be the wrong object when a point does not fit.</summary>
internal enum Suspect
{
    None,
    PreviousPoint,
    Base,
}

/// <summary>
/// Checks that the points after a base are of one history, by the ids that they name and by their contents. It takes them in order, and blocks.
/// A point that does not fit throws <see cref="InvalidDataException"/>.
/// </summary>
/// <param name="link">Null for a base of release 0.4.0.</param>
internal sealed class PointChain(ArchiveObjects archive, BaseName start, BackupManifest manifest, BaseLink? link)
{
    private readonly Dictionary<GroupId, BackupGroup> _based = manifest.Groups.ToDictionary(group => group.Id);
    private readonly HashSet<GroupId> _born = [];
    private RestorePoint? _previous;

    /// <summary>That of the base.</summary>
    public BackupManifest Manifest => manifest;

    /// <summary>Known after a failure.</summary>
    public Suspect Suspect { get; private set; }

    public static InvalidDataException Foreign(string name, string other) =>
        new($"The object '{name}' is from another cluster than '{other}'.");

    public static InvalidDataException Forked(string name, string other) =>
        new($"The object '{name}' does not continue '{other}': one of them is from another history, such as that of a copy of the cluster.");

    /// <summary>Whether ids tie the point to what comes before it.</summary>
    public bool IsLinked(RestorePoint point) => link is not null && point.Previous != 0;

    /// <summary>A point may have been cut before the base, although it was stored later.</summary>
    public bool IsAfterBase(RestorePoint point) => point.Manifest.Groups.All(group =>
        !_based.TryGetValue(group.Id, out BackupGroup? based) || (group.Index >= based.Index && IsSameLog(group, based)));

    /// <summary>Checks what the point says of itself. Before that, not even its time means anything.</summary>
    public void CheckOrigin(RestorePoint point)
    {
        if (ArchiveOwners.Differ(ArchiveOwners.Of(manifest), ArchiveOwners.Of(point.Manifest)))
        {
            throw Foreign(ArchiveNames.Point(point.Number), start.ToString());
        }

        Require(!ArchiveOwners.Differ(point.Previous, _previous?.Id ?? link?.Previous ?? 0), point, Suspect.PreviousPoint);
    }

    /// <summary>Checks that the point's entries lead from the previous cut to its own.</summary>
    /// <param name="onLog">Gets each message, also as it is stored, after its length.</param>
    public void ReadLogs(RestorePoint point, Action<ArchivedLog, byte[]>? onLog = null)
    {
        Dictionary<GroupId, BackupGroup> before = _previous?.Manifest.Groups.ToDictionary(group => group.Id) ?? _based;
        Dictionary<GroupId, (ulong Index, ulong Hash)> reached = [];
        foreach ((ArchivedLog log, byte[] framed) in LogsOf(archive, point))
        {
            var group = new GroupId(log.Group);
            ulong preceding = log.Entries[0].Index - 1;
            bool follows = reached.TryGetValue(group, out (ulong Index, ulong Hash) end)
                ? preceding == end.Index
                : BeginsAt(preceding, before.GetValueOrDefault(group));
            Require(follows, point, Suspect.PreviousPoint);
            CheckAgainstBase(point, log);
            reached[group] = (log.Entries[^1].Index, LogExport.HashOf(log.Entries[^1]));
            if (!log.BirthState.IsEmpty)
            {
                _born.Add(group);
            }

            onLog?.Invoke(log, framed);
        }

        bool isAfterBase = IsAfterBase(point);
        foreach (BackupGroup group in point.Manifest.Groups.Where(group => group.HasLog))
        {
            bool ends = reached.TryGetValue(group.Id, out (ulong Index, ulong Hash) end)
                ? end.Index == group.Index.Value && !ArchiveOwners.Differ(end.Hash, group.EntryHash)
                : HasStayed(group, before.GetValueOrDefault(group.Id));
            Require(ends, point, Suspect.PreviousPoint);
            Require(!isAfterBase || _based.ContainsKey(group.Id) || _born.Contains(group.Id), point, Suspect.Base);
        }

        _previous = point;
    }

    private static bool IsSameLog(BackupGroup one, BackupGroup other) =>
        one.Incarnation == other.Incarnation && !ArchiveOwners.Differ(one.Lineage, other.Lineage);

    /// <summary>The first point begins before the base's cut, and may have groups that had ended by then.</summary>
    private bool BeginsAt(ulong index, BackupGroup? before) => _previous is null
        ? before is null || index <= before.Index.Value
        : index == (before?.Index.Value ?? 0);

    private bool HasStayed(BackupGroup group, BackupGroup? before) => BeginsAt(group.Index.Value, before)
        && (before?.Index != group.Index || !ArchiveOwners.Differ(before.EntryHash, group.EntryHash));

    private void CheckAgainstBase(RestorePoint point, ArchivedLog log)
    {
        if (_based.GetValueOrDefault(new GroupId(log.Group)) is { } based
            && log.Entries.FirstOrDefault(entry => entry.Index == based.Index.Value) is { } shared)
        {
            Require(!ArchiveOwners.Differ(LogExport.HashOf(shared), based.EntryHash), point, Suspect.Base);
        }
    }

    private void Require(bool fits, RestorePoint point, Suspect other)
    {
        if (!fits)
        {
            Suspect = _previous is null ? Suspect.Base : other;
            throw Forked(ArchiveNames.Point(point.Number), Suspect == Suspect.Base ? start.ToString() : ArchiveNames.Point(point.Number - 1));
        }
    }

    public static IEnumerable<(ArchivedLog Log, byte[] Framed)> LogsOf(ArchiveObjects archive, RestorePoint point)
    {
        using Stream logs = PartReader.Open(archive, point.Logs);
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
