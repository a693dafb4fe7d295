using System.Buffers;
using System.Runtime.InteropServices;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Histories;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Workloads;

/// <summary>Clients append unique numbers to lists and read them. Their history alone tells a repeated write from a lost one or a stale read.</summary>
internal sealed class AppendWorkload : IWorkload
{
    private const long OperationsPerList = 64;

    public static AppendWorkload Instance { get; } = new();

    public string Name => "list-append";

    public StateMachineDefinition Machine { get; } = new("lists", 1, () => new Lists()) { VerifiesSnapshots = false };

    public bool HasQueries => true;

    public DrawnOperation Draw(SeededRandom random, int client, ulong number, bool read) => new((long)number, BitConverter.GetBytes(number), read);

    /// <summary>The caller judges <see cref="HistoryOf"/>.</summary>
    public Judgement Judge(ClientHistory history) => new([]);

    /// <summary>What the clients would write to a history file, without the reads that may be stale.</summary>
    public static IReadOnlyList<Operation> HistoryOf(ClientHistory history)
    {
        OperationRecord[] told = [.. history.Operations.Where(each => !each.Drawn.IsQuery || each.Level is ConsistencyLevel.StrongRead or ConsistencyLevel.LeaseRead)];
        var pairing = new EventPairing();
        var events = told.Select(each => (At: each.Invoked, Type: EventType.Invoke, Record: each))
            .Concat(told.Where(each => each.Outcome == Clients.RecordedOutcome.Ok)
                .Select(each => (At: each.Completed, Type: EventType.Ok, Record: each)))
            .Concat(told.Where(each => each.Outcome == Clients.RecordedOutcome.Fail)
                .Select(each => (At: each.Completed, Type: EventType.Fail, Record: each)));
        foreach ((int index, (_, EventType type, OperationRecord record)) in events.OrderBy(each => each.At.Microseconds).Index())
        {
            long number = (long)record.Drawn.Operation;
            Value value = !record.Drawn.IsQuery ? Value.Of(number)
                : type == EventType.Ok ? Value.List(MemoryMarshal.Cast<byte, long>(record.Result.AsSpan()).ToArray().Select(Value.Of).ToArray())
                : Value.Nil;
            Value step = Value.List(Value.Of(record.Drawn.IsQuery ? "r" : "append"), Value.Of(number / OperationsPerList), value);
            pairing.Add(new OperationEvent(new EventIndex(index), default, new ProcessId(number), type, "txn", Value.Nil, Value.List(step)));
        }

        return pairing.Operations();
    }

    private sealed class Lists : IReplicatedStateMachine
    {
        // A number also says which list it belongs to.
        private readonly List<long> _numbers = [];

        public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            _numbers.Add(BitConverter.ToInt64(command));
            return MachineOutcome.Done;
        }

        public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer)
        {
            long list = BitConverter.ToInt64(query) / OperationsPerList;
            answer.Write(BytesOf(_numbers.FindAll(number => number / OperationsPerList == list)));
            return MachineOutcome.Done;
        }

        public IStateCapture Capture() => StateCapture.OfBytes(BytesOf(_numbers).ToArray());

        public void Restore(Stream snapshot)
        {
            using var bytes = new MemoryStream();
            snapshot.CopyTo(bytes);
            _numbers.AddRange(MemoryMarshal.Cast<byte, long>(bytes.ToArray().AsSpan()));
        }

        private static ReadOnlySpan<byte> BytesOf(List<long> numbers) => MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(numbers));
    }
}
