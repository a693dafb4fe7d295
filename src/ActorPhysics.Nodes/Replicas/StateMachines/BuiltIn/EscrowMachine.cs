using System.Buffers;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Machines;
using ActorPhysics.Protocol.Escrow;

namespace ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

/// <summary>The built-in machine <c>escrow</c>: an <see cref="EscrowLedger"/>.</summary>
internal sealed class EscrowMachine : IReplicatedStateMachine, IPayloadValidator
{
    private EscrowLedger _ledger = new();

    public static StateMachineDefinition Definition { get; } = new("escrow", 1, () => new EscrowMachine())
    {
        VerifiesSnapshots = false,
        IsBuiltIn = true,
        IsReplaceable = true,
    };

    public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result) => Execute(command, ValidateCommand(command), result);

    public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer) => Execute(query, ValidateQuery(query), answer);

    public string? ValidateCommand(ReadOnlySpan<byte> command)
    {
        try
        {
            _ = LedgerRequest.Decode(command);
            return null;
        }
        catch (FormatException fault)
        {
            return $"This is not a request to an escrow ledger. {fault.Message}";
        }
    }

    public string? ValidateQuery(ReadOnlySpan<byte> query) =>
        ValidateCommand(query) ?? (LedgerRequest.Decode(query).Operation == LedgerOperation.Read ? null : "A query cannot change the escrow ledger.");

    public IStateCapture Capture() => StateCapture.OfBytes(_ledger.Capture());

    public void Restore(Stream snapshot)
    {
        using var bytes = new MemoryStream();
        snapshot.CopyTo(bytes);
        try
        {
            _ledger = EscrowLedger.Restore(bytes.ToArray());
        }
        catch (FormatException fault)
        {
            throw new InvalidDataException("The snapshot is not an escrow ledger.", fault);
        }
    }

    private MachineOutcome Execute(ReadOnlySpan<byte> request, string? refusal, IBufferWriter<byte> output)
    {
        if (refusal is null && _ledger.Execute(LedgerRequest.Decode(request), out refusal) is { } pool)
        {
            pool.Write(new CrdtWriter(output));
            return MachineOutcome.Done;
        }

        output.Write(Encoding.UTF8.GetBytes(refusal!));
        return MachineOutcome.Refused;
    }
}
