using System.Collections.Immutable;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.Stores;

namespace ActorPhysics.Simulation.Storage;

/// <summary>
/// Stands in for RocksDB. Writes stay in memory. A checkpoint puts those since the last one into a new table file, and shares the older table files.
/// </summary>
internal sealed class SimulatedEngine(SimulatedFiles files) : IStoreEngine
{
    private const string TableSuffix = ".table";

    // Names the table files, oldest first.
    private const string ListFile = "CURRENT";

    public string? Obstacle => null;

    /// <summary>Whether a job found its database closed, as it may when its replica has ended or has installed a snapshot.</summary>
    public static bool IsClosed(Exception fault) => fault is ObjectDisposedException closed
        && (closed.ObjectName == typeof(Database).FullName || closed.ObjectName == typeof(StateDatabase.PendingCheckpoint).FullName);

    public bool IsImmutable(string fileName) => fileName.EndsWith(TableSuffix, StringComparison.Ordinal);

    public IEmbeddedDatabase Open(string folder, bool isNew, long cacheBytes) => new Database(files, folder, isNew);

    /// <param name="Value">Null for a deletion.</param>
    private sealed record Row(byte Table, byte[] Key, byte[]? Value = null) : IComparable<Row>
    {
        public static Row ReadFrom(BinaryReader input) => new(input.ReadByte(), ReadBytes(input), input.ReadBoolean() ? ReadBytes(input) : null);

        public void WriteTo(BinaryWriter output)
        {
            output.Write(Table);
            WriteBytes(output, Key);
            output.Write(Value is not null);
            if (Value is not null)
            {
                WriteBytes(output, Value);
            }
        }

        public int CompareTo(Row? other) => Table != other!.Table ? Table.CompareTo(other.Table) : Key.AsSpan().SequenceCompareTo(other.Key);

        private static byte[] ReadBytes(BinaryReader input) => input.ReadBytes(input.Read7BitEncodedInt());

        private static void WriteBytes(BinaryWriter output, byte[] bytes)
        {
            output.Write7BitEncodedInt(bytes.Length);
            output.Write(bytes);
        }
    }

    private sealed class Pinned(ImmutableSortedSet<Row> rows) : IDisposable
    {
        private bool _isDisposed;

        public ImmutableSortedSet<Row> Rows => _isDisposed ? throw new ObjectDisposedException(nameof(Pinned)) : rows;

        public void Dispose() => _isDisposed = true;
    }

    private sealed class TableWriter(Database database, byte table) : IStoreWriter
    {
        public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => database.Change(new Row(table, key.ToArray(), value.ToArray()));

        public void Delete(ReadOnlySpan<byte> key) => database.Change(new Row(table, key.ToArray()));
    }

    private sealed class Database : IEmbeddedDatabase
    {
        // Small, so that short runs merge files and scan in pages.
        private const int MaxTableFiles = 3;
        private const int MaxPageRows = 5;
        private const int WritesPerStall = 7;

        private readonly SimulatedFiles _files;
        private readonly string _folder;
        private readonly List<int> _tableFiles = [];
        private readonly List<Row> _unwritten = [];
        private ImmutableSortedSet<Row> _rows = [];
        private int _writes;
        private bool _isRewriteDue;
        private bool _isDisposed;

        public Database(SimulatedFiles files, string folder, bool isNew)
        {
            (_files, _folder) = (files, folder);
            if (!isNew)
            {
                _tableFiles.AddRange(ReadAll(ListFile, input => input.ReadInt32()));
                _tableFiles.SelectMany(number => ReadAll(NameOf(number), Row.ReadFrom)).ToList().ForEach(Change);
                _unwritten.Clear();
            }
        }

        public IDisposable Pin() => new Pinned(RowsOf(pin: null));

        public byte[]? Get(IDisposable? pin, byte table, ReadOnlySpan<byte> key) =>
            RowsOf(pin).TryGetValue(new Row(table, key.ToArray()), out Row? found) ? [.. found.Value!] : null;

        public bool Scan(IDisposable? pin, byte table, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, int maxEntries, List<StoreEntry> page)
        {
            ImmutableSortedSet<Row> rows = RowsOf(pin);
            int first = CountBefore(rows, new Row(table, from.ToArray()));
            int end = CountBefore(rows, to.IsEmpty ? new Row((byte)(table + 1), []) : new Row(table, to.ToArray()));
            int count = Math.Clamp(end - first, 0, Math.Min(maxEntries, MaxPageRows));
            page.AddRange(Enumerable.Range(first, count).Select(index => new StoreEntry([.. rows[index].Key], [.. rows[index].Value!])));
            return first + count < end;
        }

        public void Write(byte table, Action<IStoreWriter> write) => write(new TableWriter(this, table));

        public bool TryWrite(byte table, Action<IStoreWriter> write)
        {
            if (++_writes % WritesPerStall == 0)
            {
                return false;
            }

            Write(table, write);
            return true;
        }

        public void Change(Row row)
        {
            ImmutableSortedSet<Row> others = RowsOf(pin: null).Remove(row);
            _rows = row.Value is null ? others : others.Add(row);
            _unwritten.Add(row);
        }

        public void Checkpoint(string folder)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _files.RequireRoom();
            if (_unwritten.Count > 0 || _isRewriteDue)
            {
                WriteTableFile(replacesOthers: _isRewriteDue || _tableFiles.Count == MaxTableFiles);
                _isRewriteDue = false;
            }

            _files.CreateFolder(folder);
            _tableFiles.ForEach(number => _files.ShareFile(Path.Combine(_folder, NameOf(number)), Path.Combine(folder, NameOf(number))));
            WriteAll(Path.Combine(folder, ListFile), _tableFiles, (number, output) => output.Write(number));
            _files.SyncFolder(folder);
        }

        /// <summary>The next checkpoint does the work.</summary>
        public void Rewrite() => _isRewriteDue = true;

        /// <summary>A pin keeps its rows in memory.</summary>
        public Func<bool> WatchPins() => static () => false;

        public void Dispose() => _isDisposed = true;

        private static string NameOf(int number) => $"{number}{TableSuffix}";

        private static int CountBefore(ImmutableSortedSet<Row> rows, Row row) => rows.IndexOf(row) is var index && index < 0 ? ~index : index;

        private ImmutableSortedSet<Row> RowsOf(IDisposable? pin)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return (pin as Pinned)?.Rows ?? _rows;
        }

        private void WriteTableFile(bool replacesOthers)
        {
            int number = _tableFiles.LastOrDefault() + 1;
            WriteAll<Row>(Path.Combine(_folder, NameOf(number)), replacesOthers ? _rows : _unwritten, (row, output) => row.WriteTo(output));
            if (replacesOthers)
            {
                _tableFiles.ForEach(old => _files.DeleteFile(Path.Combine(_folder, NameOf(old))));
                _tableFiles.Clear();
            }

            _tableFiles.Add(number);
            _unwritten.Clear();
        }

        private void WriteAll<T>(string path, IEnumerable<T> items, Action<T, BinaryWriter> write) => _files.WriteDurably(path, file =>
        {
            var output = new BinaryWriter(file);
            foreach (T item in items)
            {
                write(item, output);
            }
        });

        private IEnumerable<T> ReadAll<T>(string name, Func<BinaryReader, T> read)
        {
            using var input = new BinaryReader(_files.OpenRead(Path.Combine(_folder, name)));
            while (input.BaseStream.Position < input.BaseStream.Length)
            {
                yield return read(input);
            }
        }
    }
}
