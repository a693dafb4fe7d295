using System.Buffers;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;
using Operation = ActorPhysics.Wire.Protos.Streams.StreamRequest.OperationOneofCase;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Streams;

/// <summary>The built-in machine <c>stream</c>: append-only streams of events, sharded by name. See docs/design/streams.md.</summary>
internal sealed class StreamMachine(StateStore store)
    : IPartitionedStateMachine, IPayloadValidator, IQuotaAware<ReadOnlySpan<byte>>, IVersioned<ReadOnlySpan<byte>, ReadOnlySpan<byte>>,
        ITimedMachine, ICanonicalState, IRestoreAware, IConsumedMachine, IAppendOnlyMachine
{
    // Caches a little of the store, so it is dropped whenever keys arrive or leave in bulk.
    private StreamCommands? _commands;

    public static StateMachineDefinition Definition { get; } = StateMachineDefinition.BuiltInOnStore(
        "stream", StreamRequests.OwnClocksVersion, store => new StreamMachine(store));

    public string TransactionRefusal => "Streams take no part in transactions; one append is atomic.";

    public long? SizeBytes => store.SizeBytes;

    public LogTime NextDue => Commands.Trimmer.NextDue is var trim && trim < Commands.Tables.Rewind.NextDue ? trim : Commands.Tables.Rewind.NextDue;

    public SlowestConsumers SlowestConsumers { get; } = new(store);

    private StreamCommands Commands => _commands ??= new StreamCommands(new StreamTables(store));

    public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        if (AppendView.TryRead(command, out AppendView append))
        {
            return StreamRequests.Check(append) is { } limit ? Refused(limit, result) : Done(Commands.Append(context, append), result);
        }

        if (!StreamRequests.TryRead(command, isQuery: false, out StreamRequest? request, out string? refusal))
        {
            return Refused(refusal, result);
        }

        // Until a version is in force, its commands get the answer that older members give.
        return VersionOf(request) > context.MachineVersion ? Refused(StreamRequests.Malformed, result) : Done(Commands.Apply(context, request), result);
    }

    public int VersionOfCommand(ReadOnlySpan<byte> command) =>
        !AppendView.TryRead(command, out _) && StreamRequests.TryRead(command, isQuery: false, out StreamRequest? request, out _) ? VersionOf(request) : 1;

    public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer) =>
        StreamRequests.TryRead(query, isQuery: true, out StreamRequest? request, out string? refusal) ? Done(StreamQueries.Answer(Commands.Tables, request), answer) : Refused(refusal, answer);

    public void OnTime(LogTime now)
    {
        Commands.Tables.Rewind.Observe(now);
        Commands.Trimmer.RunDue(now);
    }

    public void OnTimeRewound(LogTime now) => Commands.Tables.Rewind.Note(now, Commands.Tables.Clock);

    public string? ValidateCommand(ReadOnlySpan<byte> command) => StreamRequests.CheckCommand(command);

    public string? ValidateQuery(ReadOnlySpan<byte> query) => StreamRequests.TryRead(query, isQuery: true, out _, out string? refusal) ? null : refusal;

    public bool TryGetKey(ReadOnlySpan<byte> command, out ReadOnlySpan<byte> key) => StreamRequests.TryGetStream(command, out key);

    public bool TryGetQueryKey(ReadOnlySpan<byte> query, out ReadOnlySpan<byte> key) => StreamRequests.TryGetStream(query, out key);

    /// <summary>Under a quota, what exists can still be recovered, consumed and trimmed.</summary>
    public bool MayGrow(ReadOnlySpan<byte> command) => AppendView.TryRead(command, out AppendView append)
        ? StreamRequests.Check(append) is null
        : StreamRequests.TryRead(command, isQuery: false, out StreamRequest? request, out _) && request.OperationCase switch
        {
            Operation.PutBlob => true,
            Operation.Fence => !HasHead(request.Stream.Span) && !HasBlobs(request.Stream.Span),
            Operation.SetRetention => !HasHead(request.Stream.Span),
            Operation.OpenConsumer => Commands.Tables.ConsumerOf(request.Stream.Span, request.OpenConsumer.Name) is null,
            _ => false,
        };

    /// <summary>Readers may have seen events that followed this state.</summary>
    public void OnRestored(int machineVersion)
    {
        if (machineVersion >= LostClocks.Version)
        {
            Commands.Tables.Lost.OpenAfter(Commands.Tables.Clock);
        }
    }

    public bool IsConsumerCommand(ReadOnlySpan<byte> command) => StreamRequests.IsConsumerCommand(command);

    public IStateCapture Capture() => store.Capture();

    public void Restore(Stream snapshot)
    {
        store.Restore(snapshot);
        _commands = null;
    }

    public IStateCapture Partition(KeyRange range, ShardingKind kind)
    {
        byte[] clocks = Commands.Tables.EncodeClocks();
        byte[]? gaps = FindEpochGaps();
        IStateCapture keys = store.Partition(
            key => key.SequenceEqual(StreamKeys.LostClocks) || key.SequenceEqual(StreamKeys.Rewind) || key.SequenceEqual(StreamKeys.EpochGaps)
                || range.Contains(kind, StreamKeys.StreamOf(key)),
            from: StreamKeys.After(StreamKeys.Clocks));

        // Both shards need the lost clocks, the gaps and the rewind.
        SetEpochGaps(gaps);
        Commands.Tables.Lost.Save();
        Commands.Tables.Rewind.Save();
        _commands = null;
        return new Part(clocks, keys);
    }

    public void Absorb(Stream part)
    {
        Span<byte> clocks = stackalloc byte[StreamTables.ClocksBytes];
        part.ReadExactly(clocks);
        ulong ownClock = Commands.Tables.Clock;
        Commands.Tables.RaiseClocks(clocks);
        Commands.Tables.SaveClocks();

        // The part brings the giver's lost clocks, gaps and rewind under the same keys.
        byte[]? ownGaps = FindEpochGaps();
        SetEpochGaps(row: null);
        store.Delete(StreamKeys.LostClocks);
        store.Delete(StreamKeys.Rewind);
        store.Absorb(part);
        ClockGaps? arrivingGaps = new StreamTables(store).EpochGaps.Stored;
        SetEpochGaps(ownGaps);
        Commands.Tables.EpochGaps.Join(ownClock, arrivingGaps, StreamTables.ClockIn(clocks));
        Commands.Tables.Rewind.Join(new StreamRewind(store));
        Commands.Tables.Lost.Join(ownClock, new LostClocks(store), StreamTables.ClockIn(clocks));
        _commands = null;
    }

    public SpaceKey? MiddleKey(KeyRange range)
    {
        byte[] from = StreamKeys.Head(range.From is { } first ? first.Key.Bytes : []);
        byte[] to = range.To is { } end ? StreamKeys.Head(end.Key.Bytes) : StreamKeys.After(StreamKeys.Heads);

        // One cursor moves at half the pace of the other.
        StoreCursor fast = store.Scan(from, to), slow = store.Scan(from, to);
        bool hasTwo = false;
        while (slow.MoveNext() && fast.MoveNext() && fast.MoveNext())
        {
            hasTwo = true;
        }

        return hasTwo ? new SpaceKey([.. StreamKeys.StreamOf(slow.Key)]) : null;
    }

    private static int VersionOf(StreamRequest request) => request.HasBlobEpoch ? StreamRequests.BlobEpochVersion : 1;

    private static MachineOutcome Done(StreamReply reply, IBufferWriter<byte> output)
    {
        int size = reply.CalculateSize();
        reply.WriteTo(output.GetSpan(size)[..size]);
        output.Advance(size);
        return MachineOutcome.Done;
    }

    private static MachineOutcome Refused(string reason, IBufferWriter<byte> output)
    {
        Encoding.UTF8.GetBytes(reason, output);
        return MachineOutcome.Refused;
    }

    private byte[]? FindEpochGaps() => store.TryGet(StreamKeys.EpochGaps, out ReadOnlyMemory<byte> row) ? row.ToArray() : null;

    private void SetEpochGaps(byte[]? row)
    {
        if (row is not null)
        {
            store.PutOwned(StreamKeys.EpochGaps, row);
        }
        else if (FindEpochGaps() is not null)
        {
            store.Delete(StreamKeys.EpochGaps);
        }
    }

    private bool HasHead(ReadOnlySpan<byte> stream) => store.TryGet(StreamKeys.Head(stream), out _);

    private bool HasBlobs(ReadOnlySpan<byte> stream)
    {
        byte[] prefix = StreamKeys.Blob(stream, []);
        return store.Scan(prefix, StreamKeys.After(prefix)).MoveNext();
    }

    private sealed class Part(byte[] clocks, IStateCapture keys) : IStateCapture
    {
        public void WriteTo(Stream output)
        {
            output.Write(clocks);
            keys.WriteTo(output);
        }

        public void Dispose() => keys.Dispose();
    }
}
