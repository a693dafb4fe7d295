using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Results;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Serialization.Snapshots;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Bft;

/// <summary>Applies blocks to the replicated state. Members sign its results, so they depend on the log alone and on no setting.</summary>
internal sealed class BlockExecutor(BftGroup group, ReplicatedState state, long logBytes)
{
    /// <summary>Beyond it, only a request's first operation is answered. The client sends the others again.</summary>
    private const int MaxResultsBytes = 512 * 1024;

    private readonly CommandBatchWriter _commands = new();
    private readonly ArrayBufferWriter<byte> _results = new();

    public ReplicatedState State => state;

    /// <summary>The size of all blocks ever applied. It tells members where to take checkpoints.</summary>
    public long LogBytes { get; private set; } = logBytes;

    public ulong Commands { get; private set; }

    public ulong Reads { get; private set; }

    public static BlockExecutor Empty(BftGroup group, StateMachineDefinition machine) => new(group, new ReplicatedState(machine, group.Id, SessionLimits.Default), 0);

    public static BlockExecutor Restore(BftGroup group, StateMachineDefinition machine, Stream snapshot, StrictMark? mark = null) =>
        new(group, ReplicatedStateFormat.Read(machine, snapshot, out ReadOnlyMemory<byte> trailer, mark: mark), BinaryPrimitives.ReadInt64LittleEndian(trailer.Span));

    /// <exception cref="InvalidDataException">The state is damaged, or the machine cannot read it.</exception>
    public static BlockExecutor Import(BftGroup group, StateMachineDefinition machine, Stream backup)
    {
        ReplicatedState state = ReplicatedState.Restore(machine, backup, out _);
        state.BeginRestored(new LeaderEpoch(BftGroup.FirstView));
        return state.Applied.Group == group.Id ? new(group, state, logBytes: 0) : throw new InvalidDataException($"The state in the backup is that of {state.Applied.Group}.");
    }

    public ReplicatedStateCapture Capture()
    {
        byte[] trailer = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(trailer, LogBytes);
        return state.Capture(trailer);
    }

    /// <summary>Applies the block's commands, then answers its reads, and passes on each request's results.</summary>
    public void Apply(Block block, Action<SignedRequest, byte[]> answered, BlockDigests? digests = null)
    {
        _commands.Clear();
        List<Operation>[] requests = [.. block.Requests.Select(request => BftCodec.OperationsOf(request).ConvertAll(Admit))];
        ResultDigester? digester = digests?.Begin(state);
        for (int refused = digester is null ? 0 : requests.Sum(operations => operations.Count(operation => operation.Refusal is not null)); refused > 0; refused--)
        {
            // Another build may admit it.
            digester!.AddOutcome(CommandStatus.Refused, isRepeated: false);
        }

        Commands += (ulong)_commands.Count;
        if (state.Machine is ITimedMachine)
        {
            _commands.Add(new CommandView { Kind = CommandKind.NoteTime });
        }

        using var applied = new AppliedBatch();
        using var answer = new PooledBuffer(maxBytes: Array.MaxLength);
        state.ApplyExcept(group.CoordinateOf(block.View, block.Index), block.Time, _commands.WrittenSpan, [], applied, digester);
        digests?.End(state, _commands.WrittenSpan);
        LogBytes += block.SizeBytes;
        foreach ((SignedRequest request, List<Operation> operations) in block.Requests.Zip(requests))
        {
            _results.ResetWrittenCount();
            bool isFull = false;
            foreach (Operation operation in operations)
            {
                ClientResponse response = isFull ? default : ResponseTo(operation, applied, answer);
                isFull |= _results.WrittenCount > 0 && _results.WrittenCount + response.Result.Length > MaxResultsBytes;
                ProtoEncoding.AppendField<ClientResponse.Encoder, ClientResponse>(
                    _results, Wire.Protos.Bft.Results.ResponsesFieldNumber, isFull ? new ClientResponse { Outcome = ResponseOutcome.Unknown } : response);
            }

            answered(request, _results.WrittenSpan.ToArray());
        }
    }

    private Operation Admit(ReadOnlyMemory<byte> encoded)
    {
        string? refusal = ClientRequest.TryRead(encoded.Span, out ClientRequest request) ? BftRefusals.Of(request) : "the operation is malformed";
        if (refusal is not null || request.Kind != RequestKind.Command || !CommandView.TryRead(request.Operation, out CommandView command, out _))
        {
            return new Operation(encoded, Ordinal: null, refusal);
        }

        refusal = state.Commands.Validate(command) ?? state.Commands.DryRun(command, out _);
        return new Operation(encoded, refusal is null ? _commands.Add(command with { IsValidated = true }) : null, refusal);
    }

    private ClientResponse ResponseTo(Operation operation, AppliedBatch applied, PooledBuffer answer)
    {
        if (operation.Ordinal is { } ordinal)
        {
            AppliedCommand outcome = applied[ordinal];
            return new ClientResponse
            {
                Outcome = ResponseOutcomes.Of(outcome.Status),
                Result = outcome.Result,
                Coordinate = outcome.Place.Coordinate,
                Ordinal = outcome.Place.Ordinal,
                Frontier = state.Applied,
                Level = ConsistencyLevel.StrongWrite,
                Detail = outcome.Status == CommandStatus.OutboxFull ? Encoding.UTF8.GetBytes($"the outbox is full: {BftRefusals.Effects}") : default,
            };
        }

        if (operation.Refusal is not null || !ClientRequest.TryRead(operation.Encoded.Span, out ClientRequest request) || !ReadOperation.TryRead(request.Operation, out ReadOperation read))
        {
            return new ClientResponse { Outcome = ResponseOutcome.Refused, Result = Encoding.UTF8.GetBytes(operation.Refusal ?? "") };
        }

        Reads++;
        answer.Clear();
        QueryOutcome answered = state.Query(read.Query, scope: null, answer, isLinearizable: true);
        return answer.Count > SessionLimits.Default.MaxResultBytes ? new ClientResponse { Outcome = ResponseOutcome.ResultTooLarge }
            : ResponseOutcomes.Answer(default, answered, answer.WrittenSpan, ConsistencyLevel.StrongRead, state.Applied, knownLagEntries: 0);
    }

    /// <param name="Ordinal">Of a command that was admitted.</param>
    private readonly record struct Operation(ReadOnlyMemory<byte> Encoded, EntryOrdinal? Ordinal, string? Refusal);
}
