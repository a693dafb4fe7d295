using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Protos;
using ActorPhysics.Wire.Space;
using Google.Protobuf;
using Stage = ActorPhysics.Wire.Protos.Transit.Types.Stage;

namespace ActorPhysics.Machines.Stores;

/// <summary>
/// A shard's part in the copy of a range: as its giver, as its taker, or while it deletes what a copy has left. A shard takes part in one copy at a
/// time. All of this is replicated state in the machine's own store, so snapshots and backups have it.
/// </summary>
internal sealed class RowTransit
{
    /// <summary>A step ends with the row that reaches this size. It decides replicated state, so it cannot change.</summary>
    public const int StepBytes = 4 * 1024 * 1024;

    private IRowCounts? _counts;
    private bool _areCountsChanged;

    public RowTransit(StateStore store, IRowLayout layout)
    {
        Store = store;
        Layout = layout;
        State = store.FindAny([layout.TransitTable]) is { } stored ? Transit.Parser.ParseFrom(stored) : new Transit();
        Attach();
    }

    public StateStore Store { get; }

    public IRowLayout Layout { get; }

    /// <summary><see cref="Save"/> follows each change.</summary>
    public Transit State { get; private set; }

    /// <summary>The rows that move, whether or not they are hidden yet; null if none do.</summary>
    public HiddenRows? Moving { get; private set; }

    public bool IsIdle => State.Stage == Stage.None;

    /// <summary>Another object after each change of the stage. It decides no state.</summary>
    public object Revision { get; private set; } = new();

    /// <summary>Whether <see cref="Step"/> has work to do.</summary>
    public bool HasJob => !State.JobFrom.IsEmpty;

    /// <summary>The counts of the rows that stay with a giver, or that have reached a taker.</summary>
    public IRowCounts Counts => _counts ??= Layout.OpenCounts(State.Counts);

    public bool Is(Stage stage, ulong handoff) => State.Stage == stage && State.Handoff == handoff;

    /// <summary>The key of a giver's change by its number, or of a taker's piece by its offset.</summary>
    public byte[] NoteKeyOf(long number)
    {
        byte[] key = new byte[1 + sizeof(long)];
        key[0] = Layout.TransitTable;
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(1), number);
        return key;
    }

    public StoreCursor NotesFrom(long number) => Store.Scan(NoteKeyOf(number), [(byte)(Layout.TransitTable + 1)]);

    public void Enter(Transit state)
    {
        State = state;
        Revision = new object();
        _counts = null;
        _areCountsChanged = false;
        Attach();
        Save();
    }

    public void Count(ReadOnlySpan<byte> key, byte[]? former, byte[]? value)
    {
        _areCountsChanged = true;
        if (value is not null)
        {
            Counts.Count(key, value, 1);
        }

        if (former is not null)
        {
            Counts.Count(key, former, -1);
        }
    }

    public void Save()
    {
        if (_areCountsChanged)
        {
            _areCountsChanged = false;
            State.Counts = Counts.Encode();
        }

        if (State.Stage == Stage.None)
        {
            Store.Delete([Layout.TransitTable]);
        }
        else
        {
            Store.PutOwned([Layout.TransitTable], State.ToByteArray());
        }
    }

    /// <summary>Counts or deletes a bounded number of rows. The machine calls it at the leader's time entries.</summary>
    public void Step()
    {
        if (State.Stage == Stage.Purging)
        {
            PurgeStep();
        }
        else if (HasJob)
        {
            new Departure(this).CountStep();
        }
    }

    /// <summary>Ends the present copy, and takes a step at deleting what it has left. Returns whether all of that is gone.</summary>
    public bool Purge()
    {
        if (State.Stage is not (Stage.None or Stage.Purging))
        {
            Enter(new Transit
            {
                Stage = Stage.Purging,

                // Rows that were only offered are still the shard's own.
                Range = State.Stage == Stage.Offered ? null : State.Range,
                IsWholeShard = State.IsWholeShard,
                StepRows = State.StepRows,
                JobFrom = ByteString.CopyFrom(NoteKeyOf(0)),
            });
        }

        Step();
        return State.Stage == Stage.None;
    }

    /// <summary>Makes way for a parcel with rows, which costs as much.</summary>
    public void PurgeAtOnce()
    {
        while (State.Stage != Stage.None)
        {
            Purge();
        }
    }

    private void Attach()
    {
        Moving = SpaceMapping.TryFromMessage(State.Range, out Core.Space.KeyRange range) ? new HiddenRows(Layout, range, State.IsWholeShard) : null;
        Store.Hidden = State.Stage == Stage.Offered ? null : Moving;
        Store.Observer = State.Stage == Stage.Offered ? new Departure(this) : null;
    }

    private void PurgeStep()
    {
        List<(byte[] Key, int Bytes)> left = [];
        StoreCursor row = Store.ScanAll(State.JobFrom.Span);
        bool hasMore = MoveNext();
        for (int rows = 0, bytes = 0; hasMore && rows < State.StepRows && bytes < StepBytes; rows++, hasMore = MoveNext())
        {
            bytes += row.Value.Length;
            if (row.Key[0] == Layout.TransitTable || Moving!.Contains(row.Key))
            {
                left.Add((row.Key.ToArray(), row.Value.Length));
            }
        }

        Transit next = hasMore ? new Transit(State) { JobFrom = ByteString.CopyFrom(row.Key) } : new Transit();
        left.ForEach(each => Store.Remove(each.Key, each.Bytes));
        Enter(next);

        bool MoveNext() => row.MoveNext() && (Moving is not null || row.Key[0] == Layout.TransitTable);
    }
}
