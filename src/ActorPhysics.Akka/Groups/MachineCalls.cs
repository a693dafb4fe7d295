using System.Buffers;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Groups;

/// <summary>How operations in a machine's types become messages to the actor of a group or a space, and their replies results.</summary>
internal static class MachineCalls
{
    /// <summary>An actor replies when the patience ends. A caller that has heard nothing this much later takes it for stopped.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    /// <summary>The same for a sharded entity. It is shorter, so that the gateway's reply still reaches the caller.</summary>
    public static readonly TimeSpan EntityGrace = TimeSpan.FromSeconds(1);

    /// <summary>How long a caller waits who does not say.</summary>
    public static TimeSpan Patience { get; } = TimeSpan.FromSeconds(10);

    public static ReadOnlyMemory<byte> Encode<T>(ICommandCodec<T> codec, T value)
    {
        var output = new ArrayBufferWriter<byte>();
        codec.Encode(value, output);
        return output.WrittenMemory;
    }

    /// <summary>Asks for an operation's reply, and turns silence into one.</summary>
    public static async Task<OperationReply> AskAsync(IActorRef actor, GroupOperation operation, object message, TimeSpan grace, CancellationToken cancellation)
    {
        try
        {
            return await actor.Ask<OperationReply>(message, TimeLimit.ForTimer(TimeLimit.Finite(operation.Patience) + grace), cancellation).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return new OperationReply(ResponseOutcome.Unknown, operation.IsWrite) { Detail = "the actor did not answer" };
        }
    }

    /// <param name="message">What carries the operation; null: it goes as it is.</param>
    /// <exception cref="OperationException">There is no result.</exception>
    public static async Task<(T Result, OperationReply Reply)> AskAsync<T>(
        IActorRef actor, GroupOperation operation, ICommandCodec<T> codec, object? message = null, CausalSession? session = null)
    {
        OperationReply reply = await RequireAsync(actor, operation, message, session).ConfigureAwait(false);
        return MachineReplies.TryDecode(codec, reply.Result.Span, out T? result, out string? refusal)
            ? (result, reply)
            : throw new OperationException(reply with { Outcome = ResponseOutcome.BadRequest, Detail = $"the result cannot be read: {refusal}" });
    }

    /// <exception cref="OperationException">The operation failed.</exception>
    public static async Task<(WeakWriteStatus Result, OperationReply Reply)> AskStatusAsync(IActorRef actor, GroupOperation operation, object? message = null)
    {
        OperationReply reply = await RequireAsync(actor, operation, message, session: null).ConfigureAwait(false);
        return (reply.WeakWrite!, reply);
    }

    public static GroupRead Read(ReadOnlyMemory<byte> query, ReadLevel level, TimeSpan? patience, CausalSession? session) =>
        level.Level == ConsistencyLevel.Causal && session is null
            ? throw new InvalidOperationException("A causal read needs a session: use the reference that WithSession returns.")
            : new(query, patience ?? Patience, level.Level) { Within = TimeSpan.FromMilliseconds(level.MaxLagMs), WithinEntries = level.MaxLagEntries, Token = session?.Token };

    private static async Task<OperationReply> RequireAsync(IActorRef actor, GroupOperation operation, object? message, CausalSession? session)
    {
        OperationReply reply = await AskAsync(actor, operation, message ?? operation, Grace, CancellationToken.None).ConfigureAwait(false);

        // The actor of an older system drops the token.
        session?.Merge(reply.Token ?? (reply.IsDone ? CausalToken.Saturated : CausalToken.Empty));
        return reply.IsDone ? reply : throw new OperationException(reply);
    }
}
