using System.Buffers;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Benchmarks.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Transactions;
using BenchmarkDotNet.Attributes;

namespace ActorPhysics.Benchmarks;

/// <summary>A batch of 64 puts, or of 64 transfers between two keys as transactions, applied to the key-value machine.</summary>
public class ApplyBenchmarks
{
    private const int Commands = 64;

    private readonly CommandBatchWriter _batch = new();
    private readonly AppliedBatch _results = new();
    private readonly ArrayBufferWriter<byte> _command = new();
    private readonly SpaceKey[] _accounts = [.. Enumerable.Range(0, Commands).Select(i => SpaceKey.OfText($"a{i}"))];
    private readonly byte[][] _transfers =
        [.. Enumerable.Range(0, Commands).SelectMany(i => (byte[][])[KvCommands.Add($"a{i}", -1, long.MinValue), KvCommands.Add($"b{i}", 1)])];

    private ReplicatedState _state = null!;
    private LogIndex _index;

    /// <summary>How many keys the machine holds.</summary>
    [Params(10_000)]
    public int Keys { get; set; }

    [GlobalSetup]
    public void Found()
    {
        _ = StateMachineRegistry.WithBuiltIns().TryGet("kv", out StateMachineDefinition? machine);
        _state = new ReplicatedState(machine!, new GroupId(1), SessionLimits.Default);
        byte[][] puts = Founding.Puts(Keys);
        foreach (byte[][] chunk in puts.Chunk(Commands))
        {
            Fill(chunk);
            Apply();
        }

        Fill(puts[..Commands]);
    }

    private void Fill(byte[][] puts)
    {
        _batch.Clear();
        Array.ForEach(puts, put => _batch.Add(put));
    }

    /// <summary>Writes the orders as well: no two transactions are the same.</summary>
    [Benchmark]
    public int Transfer()
    {
        _batch.Clear();
        for (uint i = 0; i < Commands; i++)
        {
            var id = new TransactionId(new LogTime(1_000), (_index.Value * Commands) + i + 1);
            var order = new PartOrder(new TransactionPartId(id, default), _accounts[i], [], [_transfers[2 * i], _transfers[(2 * i) + 1]], []);
            _command.ResetWrittenCount();
            new CommandView { Kind = CommandKind.Execute, Payload = TransactionCodec.Encode(order) }.WriteTo(_command);
            _batch.Add(_command.WrittenSpan);
        }

        return Apply();
    }

    [Benchmark]
    public int Apply()
    {
        _index = _index.Next;
        _state.ApplyCommands(new Coordinate(new GroupId(1), ConfigEpoch.Founding, new LeaderEpoch(1), _index), new LogTime(1_000), _batch.WrittenSpan, _results);
        return _results.Count;
    }
}
