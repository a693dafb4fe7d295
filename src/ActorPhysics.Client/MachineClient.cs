using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client;

/// <summary>A typed client of one group. Pass the codecs that the machine was registered with; the default is JSON.</summary>
public sealed class MachineClient<TCommand, TResult, TQuery, TAnswer>(
    ActorPhysicsClient client, GroupId group, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null)
{
    private readonly StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> _codecs = codecs ?? StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>.Json;

    public GroupId Group { get; } = group;

    /// <summary>Applies a command exactly once. <see cref="ActorPhysicsClient"/> lists the exceptions.</summary>
    public ValueTask<Reply<TResult>> ApplyAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        MachineReplies.DecodeAsync(client.WriteAsync(Group, MachineReplies.Encode(_codecs.Command, command), timeout, cancellation), _codecs.Result);

    /// <inheritdoc cref="ActorPhysicsClient.WriteWeakAsync"/>
    public Task<Reply<WeakWriteStatus>> ApplyWeakAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        client.WriteWeakAsync(Group, MachineReplies.Encode(_codecs.Command, command), timeout, cancellation);

    /// <summary>Runs a query, which is linearizable by default.</summary>
    public ValueTask<Reply<TAnswer>> QueryAsync(TQuery query, ReadLevel level = default, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        MachineReplies.DecodeAsync(client.ReadAsync(Group, MachineReplies.Encode(_codecs.Query, query), level, timeout, cancellation), _codecs.Answer);
}

/// <summary>A machine's types to bytes and back.</summary>
internal static class MachineReplies
{
    public static ReadOnlyMemory<byte> Encode<T>(ICommandCodec<T> codec, T value)
    {
        var output = new ArrayBufferWriter<byte>();
        codec.Encode(value, output);
        return output.WrittenMemory;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public static async ValueTask<Reply<T>> DecodeAsync<T>(ValueTask<Reply<ReadOnlyMemory<byte>>> task, ICommandCodec<T> codec) =>
        Decode(await task.ConfigureAwait(false), codec);

    public static Reply<T> Decode<T>(in Reply<ReadOnlyMemory<byte>> reply, ICommandCodec<T> codec) =>
        TryDecode(codec, reply.Result.Span, out T? value, out string? refusal)
            ? reply.With(value)
            : throw new ReplyUnreadableException(refusal, reply.Coordinate);

    /// <summary>Takes an exception for a refusal: the codec's own would not tell the caller that the command has taken effect.</summary>
    public static bool TryDecode<T>(ICommandCodec<T> codec, ReadOnlySpan<byte> encoded, [MaybeNullWhen(false)] out T value, [NotNullWhen(false)] out string? refusal)
    {
        try
        {
            return codec.TryDecode(encoded, out value, out refusal);
        }
        catch (Exception fault)
        {
            (value, refusal) = (default, $"the codec threw {fault.GetType().Name}: {fault.Message}");
            return false;
        }
    }
}

/// <summary>
/// The request was served, but its result is not of the expected type: the client's codec differs from the machine's. A command has taken
/// effect.
/// </summary>
public sealed class ReplyUnreadableException(string refusal, Coordinate coordinate) : RequestException($"The result cannot be read: {refusal}")
{
    /// <summary>Where the command took effect; <c>default</c> for a read.</summary>
    public Coordinate Coordinate { get; } = coordinate;
    public override bool MayHaveTakenEffect => Coordinate != default;
}
