using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Serialization.Inspection;

namespace ActorPhysics.Machines;

/// <summary>A wrapper that knows which optional interfaces the machine inside it implements.</summary>
[Experimental("APINTERNAL")]
public interface IMachineWrapper : IWrapper
{
    MachineTraits Traits { get; }
}

/// <summary>Takes the members that are not set out of valid requests.</summary>
internal interface IRequestTrimmer
{
    ReadOnlyMemory<byte> TrimCommand(ReadOnlyMemory<byte> command);

    ReadOnlyMemory<byte> TrimQuery(ReadOnlyMemory<byte> query);
}

/// <summary>A machine's optional interfaces at the level of bytes; null for one that it does not implement.</summary>
[Experimental("APINTERNAL")]
public sealed record MachineTraits(IQuotaAware<ReadOnlySpan<byte>>? Quota,
    IVersioned<ReadOnlySpan<byte>, ReadOnlySpan<byte>>? Versions, bool IsCanonical)
{
    /// <summary>Null unless results are JSON with objects.</summary>
    public JsonMemberNames? ResultNames { get; init; }

    /// <summary>The name of a command's type; null where the machine has no types.</summary>
    public Func<ReadOnlySpan<byte>, string?>? CommandType { get; init; }

    public static MachineTraits Of(IReplicatedStateMachine machine) => (machine as IMachineWrapper)?.Traits
        ?? new(machine as IQuotaAware<ReadOnlySpan<byte>>, machine as IVersioned<ReadOnlySpan<byte>, ReadOnlySpan<byte>>, machine is ICanonicalState);

    internal static MachineTraits OfTyped<TCommand, TQuery>(object machine, PayloadDecoder<TCommand> commands, PayloadDecoder<TQuery> queries) => new(
        machine is IQuotaAware<TCommand> quota ? new TypedQuota<TCommand>(quota, commands) : null,
        machine is IVersioned<TCommand, TQuery> versions ? new TypedVersions<TCommand, TQuery>(versions, commands, queries) : null,
        machine is ICanonicalState);

    private sealed class TypedQuota<TCommand>(IQuotaAware<TCommand> machine, PayloadDecoder<TCommand> commands) : IQuotaAware<ReadOnlySpan<byte>>
    {
        public long? SizeBytes => machine.SizeBytes;

        public bool MayGrow(ReadOnlySpan<byte> command) => commands.TryPeek(command, out TCommand? decoded, out _) && machine.MayGrow(decoded);
    }

    private sealed class TypedVersions<TCommand, TQuery>(IVersioned<TCommand, TQuery> machine, PayloadDecoder<TCommand> commands, PayloadDecoder<TQuery> queries)
        : IVersioned<ReadOnlySpan<byte>, ReadOnlySpan<byte>>, IRequestTrimmer
    {
        public ReadOnlyMemory<byte> TrimCommand(ReadOnlyMemory<byte> command) => commands.Trim(command);

        public ReadOnlyMemory<byte> TrimQuery(ReadOnlyMemory<byte> query) => queries.Trim(query);

        public int VersionOfCommand(ReadOnlySpan<byte> command) => commands.TryPeek(command, out TCommand? decoded, out _) ? machine.VersionOfCommand(decoded) : 1;

        public int VersionOfQuery(ReadOnlySpan<byte> query) => queries.TryPeek(query, out TQuery? decoded, out _) ? machine.VersionOfQuery(decoded) : 1;
    }
}
