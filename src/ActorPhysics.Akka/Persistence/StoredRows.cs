using System.Text.Json.Nodes;

namespace ActorPhysics.Akka.Persistence;

/// <summary>A row that must be in a plugin's table, unless later rows of its persistence id have replaced it.</summary>
/// <param name="Start">The first bytes of its payload, in hex. They tell it from a row that another system wrote under the same number.</param>
/// <param name="IsAcknowledged">False for a row that was only read. It may never have reached the standby, and its loss breaks no promise.</param>
internal sealed record StoredRow(string Id, long Number, string Start = "", bool IsAcknowledged = true);

/// <summary>The rows that this system has written to one PostgreSQL table, and those of them that the next <see cref="RollbackCheck"/> looks for. Thread-safe.</summary>
internal sealed class StoredRows(string? schema, string table, string idColumn, string numberColumn, string payloadColumn)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, StoredRow> _last = new(StringComparer.Ordinal);

    // Invariant: every acknowledged commit has a row here, or precedes one that has. A database that goes back loses its latest commits, so it loses one of these.
    private readonly HashSet<StoredRow> _latest = [];

    // Looked for once, because something is about to rest on them. This finds rows that were lost alone.
    private readonly HashSet<StoredRow> _due = [];
    private readonly List<StoredRow> _expected = [];

    /// <summary>A query for the positions of the missing rows among those that <see cref="Encode"/> put into the parameter.</summary>
    public string MissingQuery(string parameter) => $"""
        SELECT w.i FROM json_to_recordset(CAST(@{parameter} AS json)) AS w(i int, id text, n bigint, start text) WHERE NOT COALESCE((
          SELECT t.{Quote(numberColumn)} > w.n OR encode(substring(t.{Quote(payloadColumn)} FOR length(w.start) / 2), 'hex') = w.start
          FROM {(string.IsNullOrEmpty(schema) ? "" : $"{Quote(schema)}.")}{Quote(table)} t
          WHERE t.{Quote(idColumn)} = w.id AND t.{Quote(numberColumn)} >= w.n ORDER BY t.{Quote(numberColumn)} LIMIT 1), false)
        """;

    public static string Encode(StoredRow[] rows, int firstPosition) => new JsonArray([.. rows.Select((row, index) =>
        new JsonObject { ["i"] = firstPosition + index, ["id"] = row.Id, ["n"] = row.Number, ["start"] = row.Start })]).ToJsonString();

    /// <summary>Runs one transaction, and remembers its rows.</summary>
    /// <param name="follows">The persistence ids and numbers of the rows that it continues.</param>
    /// <param name="written">Its last row of each persistence id.</param>
    public async Task<T> WriteAsync<T>(IEnumerable<(string Id, long Number)> follows, Func<Task<T>> write, Func<T, IEnumerable<StoredRow>> written)
    {
        StoredRow[] earlier;
        List<StoredRow> read = [];
        lock (_gate)
        {
            foreach ((string id, long number) in follows)
            {
                Watch(id);
                if (number > (_last.GetValueOrDefault(id)?.Number ?? 0))
                {
                    read.Add(new StoredRow(id, number, IsAcknowledged: false));
                }
            }

            earlier = [.. _latest];
            _expected.AddRange(read);
        }

        try
        {
            T result = await write().ConfigureAwait(false);
            Remember([.. written(result)], earlier);
            return result;
        }
        finally
        {
            lock (_gate)
            {
                read.ForEach(row => _expected.Remove(row));
            }
        }
    }

    /// <summary>Has the next check look for the last row of this persistence id.</summary>
    public void Watch(string id)
    {
        lock (_gate)
        {
            if (_last.TryGetValue(id, out StoredRow? row))
            {
                _due.Add(row);
            }
        }
    }

    public void WatchAll(string idPrefix)
    {
        lock (_gate)
        {
            _due.UnionWith(_last.Values.Where(row => row.Id.StartsWith(idPrefix, StringComparison.Ordinal)));
        }
    }

    /// <summary>Call before rows are deleted for good.</summary>
    public void Forget(string id, long fromNumber, long throughNumber)
    {
        lock (_gate)
        {
            if (_last.TryGetValue(id, out StoredRow? last) && fromNumber <= last.Number && last.Number <= throughNumber)
            {
                _last.Remove(id);
                _latest.RemoveWhere(row => row.Id == id);
                _due.RemoveWhere(row => row.Id == id);
            }
        }
    }

    public bool IsForgotten(StoredRow row)
    {
        lock (_gate)
        {
            return row.IsAcknowledged && !_last.ContainsKey(row.Id);
        }
    }

    public StoredRow[] ToCheck()
    {
        lock (_gate)
        {
            return [.. _latest.Union(_due), .. _expected];
        }
    }

    public void Found(StoredRow[] rows)
    {
        lock (_gate)
        {
            _due.ExceptWith(rows);
        }
    }

    private static string Quote(string name) => TableInspector.Quote(name);

    private void Remember(StoredRow[] rows, StoredRow[] earlier)
    {
        lock (_gate)
        {
            foreach (StoredRow row in rows.Where(row => row.Number > (_last.GetValueOrDefault(row.Id)?.Number ?? 0)))
            {
                _last[row.Id] = row;
            }

            if (rows.Length > 0)
            {
                _latest.ExceptWith(earlier);
                _latest.Add(rows[^1]);
            }
        }
    }
}
