using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.Serialization;
using System.Text.RegularExpressions;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Nodes.Verification;
using Google.Protobuf;
using Microsoft.Data.Sqlite;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Reads the replicas in a SQLite file of Akka.Persistence.Sql for verification, without an actor system. Tables may have any name; columns have the default names.</summary>
[Experimental("APINTERNAL")]
public sealed partial class DatabaseCopy(SqliteConnection connection, string path)
{
    /// <summary>False if the file is intact and holds no replica.</summary>
    public static bool TryAdd(StoredData data, string path)
    {
        // Without a write-ahead file, "immutable" keeps SQLite from creating one.
        string uri = $"file:{Uri.EscapeDataString(Path.GetFullPath(path))}{(File.Exists(path + "-wal") ? "" : "?immutable=1")}";
        var connection = new SqliteConnection(new SqliteConnectionStringBuilder { DataSource = uri, Mode = SqliteOpenMode.ReadOnly, Pooling = false }.ToString());
        data.OnDispose(connection.Dispose);
        int before = data.Journals.Count + data.States.Count;
        try
        {
            connection.Open();
            data.OnDispose(connection.BeginTransaction(deferred: true).Dispose);
            new DatabaseCopy(connection, path).AddTo(data);
            return data.Journals.Count + data.States.Count > before;
        }
        catch (Exception fault) when (IsDamage(fault))
        {
            data.Damage.Add(new Contradiction(null, path, fault.Message));
            return true;
        }
    }

    /// <summary>The replica that a persistence id belongs to, if any.</summary>
    internal static JournalStreamId? ReplicaOf(string persistenceId) => ReplicaIdPattern().Match(persistenceId) is { Success: true } id
        ? new JournalStreamId(new GroupId(NumberIn(id, "group")), new ReplicaId(NumberIn(id, "replica")))
        : null;

    /// <summary>Follows the rules of <see cref="StreamHistory"/> without keeping the records. Returns the damage, if any.</summary>
    /// <param name="events">Visits the events of one manifest after a sequence number, in order.</param>
    internal static string? ReadRecords(Action<string, long, Action<ReplicaEvent>> events, Action<ReadOnlyMemory<byte>> take)
    {
        (JournalSequence read, long voidThrough, string? damage) = (JournalSequence.Zero, 0, null);
        try
        {
            events("discard.1", 0, Visit);
            events("append.1", voidThrough, Visit);
            return damage;
        }
        catch (Exception fault) when (IsDamage(fault))
        {
            return fault.Message;
        }

        void Visit(ReplicaEvent recorded)
        {
            if (recorded is RecordsDiscarded discarded)
            {
                (read, voidThrough) = (JournalSequence.Max(read, discarded.Through), Math.Max(voidThrough, discarded.VoidThrough));
            }
            else if (recorded is RecordsAppended appended && appended.Last > read)
            {
                // A repair continues at the gap, after the events that followed it.
                damage = appended.First > read.Next ? $"record {read.Next} is missing" : null;
                for (; damage is null && read < appended.Last; read = read.Next)
                {
                    take(appended.Records[(int)(read.Next.Value - appended.First.Value)].Payload);
                }
            }
        }
    }

    private static bool IsDamage(Exception fault) =>
        fault is SqliteException or InvalidDataException or InvalidCastException or OverflowException or SerializationException or InvalidProtocolBufferException;

    [GeneratedRegex(@"^actorphysics/.*/g(?<group>[0-9]+)/r(?<replica>[0-9]+)(/snapshots)?$", RegexOptions.ExplicitCapture | RegexOptions.NonBacktracking)]
    private static partial Regex ReplicaIdPattern();

    private void AddTo(StoredData data)
    {
        string[] snapshotTables = TablesWith("snapshot");
        string[] journalTables = TablesWith("message");
        HashSet<JournalStreamId> journaled = [];
        foreach ((string table, string id, JournalStreamId stream) in ReplicasIn(journalTables))
        {
            journaled.Add(stream);
            data.Journals.Add(new StoredJournal(path, stream, take => ReadJournal(table, id, take), snapshotTables.Length > 0));
        }

        foreach ((string table, string id, JournalStreamId stream) in ReplicasIn(snapshotTables))
        {
            int before = data.States.Count;
            byte[] catalogue = Rows($"SELECT snapshot FROM {table} WHERE persistence_id = $id ORDER BY sequence_number DESC", id).Select(row => (byte[])row[0]).First();
            data.States.AddRange(SnapshotCatalogue.Of(Protos.SnapshotCatalogue.Parser.ParseFrom(catalogue)).Snapshots.Where(entry => entry.IsComplete)
                .Select(entry => ReadSnapshot(table, $"{id}/{entry.Edition}", new SnapshotName(stream.Group, stream.Replica, entry.Position), entry)));
            if (data.States.Count > before && journalTables.Length > 0 && !journaled.Contains(stream))
            {
                data.NoteSnapshotWithoutJournal(path, stream);
            }
        }

        if (Rows("PRAGMA quick_check(1)").Select(row => row.GetString(0)).First() is var result and not "ok")
        {
            throw new InvalidDataException($"SQLite finds damage: {result.ReplaceLineEndings(" ")}");
        }
    }

    private string? ReadJournal(string table, string id, Action<ReadOnlyMemory<byte>> take) => ReadRecords(
        (manifest, after, visit) =>
        {
            string sql = $"SELECT message FROM {table} WHERE persistence_id = $id AND sequence_number > {after} AND manifest = '{manifest}' AND NOT deleted ORDER BY sequence_number";
            foreach (SqliteDataReader row in Rows(sql, id))
            {
                visit(StreamEventFormat.Decode((byte[])row[0], manifest));
            }
        },
        take);

    private VerifiedState ReadSnapshot(string table, string id, SnapshotName name, SnapshotEntry entry)
    {
        using var hash = new SnapshotHash(entry.Header.Span);
        ReadOnlyMemory<byte> start = default;
        try
        {
            foreach (ReadOnlyMemory<byte> part in Parts())
            {
                start = start.IsEmpty ? part : CheckpointManifest.HasMagic(start.Span) ? (byte[])[.. start.Span, .. part.Span] : start;
                hash.Append(part.Span);
            }
        }
        catch (Exception fault) when (IsDamage(fault))
        {
            return VerifiedState.OfSnapshot(path, name, entry.Header, [], fault.Message);
        }

        Span<byte> sha256 = stackalloc byte[SnapshotChecksum.SizeBytes];
        hash.WriteCurrent(sha256);
        return VerifiedState.OfSnapshot(path, name, entry.Header, start.Span,
            SnapshotHash.ToChecksum(sha256) == entry.Checksum ? null : "its checksum does not match", Content)
            .WithCheckpoint(name, start.Span, path + PluginDatabase.StoreSuffix);

        IEnumerable<ReadOnlyMemory<byte>> Parts() => Rows($"SELECT snapshot FROM {table} WHERE persistence_id = $id ORDER BY sequence_number", id)
            .Select(row => Protos.SnapshotPart.Parser.ParseFrom((byte[])row[0]).Content.Memory);

        byte[] Content() => [.. Parts().SelectMany(part => part.ToArray())];
    }

    /// <summary>Quoted names.</summary>
    private string[] TablesWith(string column) =>
    [
        .. Rows(
            """SELECT printf('"%w"', t.name) FROM sqlite_master t, pragma_table_info(t.name) c WHERE t.type = 'table' AND c.name IN ('persistence_id', $id) GROUP BY t.name HAVING count(*) = 2""",
            column).Select(row => row.GetString(0)),
    ];

    private IEnumerable<(string Table, string Id, JournalStreamId Stream)> ReplicasIn(string[] tables) =>
        from table in tables
        from row in Rows($"SELECT DISTINCT persistence_id FROM {table} WHERE persistence_id GLOB 'actorphysics/*'")
        let replica = ReplicaOf(row.GetString(0))
        where replica is not null
        select (table, row.GetString(0), replica.GetValueOrDefault());

    private static ulong NumberIn(Match id, string name) => ulong.Parse(id.Groups[name].ValueSpan, CultureInfo.InvariantCulture);

    private IEnumerable<SqliteDataReader> Rows(string sql, string id = "")
    {
        using SqliteCommand command = connection.CreateCommand();
        command.CommandText = sql;
        command.Parameters.AddWithValue("$id", id);
        using SqliteDataReader rows = command.ExecuteReader();
        while (rows.Read())
        {
            yield return rows;
        }
    }
}
