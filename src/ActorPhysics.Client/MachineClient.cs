using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client;

/// <summary>A typed client of one group. <see cref="ActorPhysicsClient.Machine"/> infers its type arguments.</summary>
public sealed class MachineClient<TCommand, TResult, TQuery, TAnswer>
{
    private readonly IMachineChannel _channel;
    private readonly MachineKeys<TCommand, TQuery>? _keys;

    /// <summary>Pass the codecs that the machine was registered with; the default is JSON.</summary>
    public MachineClient(ActorPhysicsClient client, GroupId group, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null)
        : this(new MachineChannel(client, group, space: null, isPatient: false), group, keys: null, codecs)
    {
    }

    /// <summary>With keys it serves the client of a space, and with another channel Akka.NET's references.</summary>
    internal MachineClient(IMachineChannel channel, GroupId group, MachineKeys<TCommand, TQuery>? keys, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs) =>
        (_channel, Group, _keys, Codecs) = (channel, group, keys, codecs ?? StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>.Json);

    public GroupId Group { get; }

    internal StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> Codecs { get; }

    /// <summary>Applies a command exactly once. <see cref="ActorPhysicsClient"/> lists the exceptions.</summary>
    public ValueTask<Reply<TResult>> ApplyAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        MachineReplies.DecodeAsync(_channel.WriteAsync(KeyOfCommand(command), MachineReplies.Encode(Codecs.Command, command), timeout, cancellation), Codecs.Result);

    /// <inheritdoc cref="ActorPhysicsClient.WriteWeakAsync"/>
    public Task<Reply<WeakWriteStatus>> ApplyWeakAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        _channel.WriteWeakAsync(KeyOfCommand(command), MachineReplies.Encode(Codecs.Command, command), timeout, cancellation);

    /// <summary>Runs a query, which is linearizable by default.</summary>
    public ValueTask<Reply<TAnswer>> QueryAsync(TQuery query, ReadLevel level = default, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        MachineReplies.DecodeAsync(_channel.ReadAsync(_keys?.OfQuery(query) ?? default, MachineReplies.Encode(Codecs.Query, query), level, timeout, cancellation), Codecs.Answer);

    /// <summary>A command as a step of a transaction.</summary>
    public TransactionStep Do(TCommand command) => _keys is null
        ? TransactionStep.Do(Group, MachineReplies.Encode(Codecs.Command, command))
        : TransactionStep.Do(_keys.Space, KeyOfCommand(command).Bytes.ToArray(), MachineReplies.Encode(Codecs.Command, command));

    /// <summary>Runs a query within a transaction. It does not see that transaction's commands.</summary>
    public async Task<TAnswer> ReadAsync(Transaction transaction, TQuery query, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        ReadOnlyMemory<byte> encoded = MachineReplies.Encode(Codecs.Query, query);
        Task<ReadOnlyMemory<byte>> read = _keys is null
            ? transaction.ReadAsync(Group, encoded, cancellation)
            : transaction.ReadAsync(_keys.Space, _keys.OfQuery(query).Bytes.ToArray(), encoded, cancellation);
        return MachineReplies.Decode(await read.ConfigureAwait(false), Codecs.Answer, coordinate: default);
    }

    /// <summary>Returns the result of a step of a committed transaction.</summary>
    /// <exception cref="InvalidOperationException">It did not commit, its results have expired, or the outcome is from <see cref="TransactionClient.AskAsync"/>.</exception>
    /// <exception cref="ArgumentException">The step is of another transaction or machine, or has no result.</exception>
    public TResult ResultOf(TransactionOutcome outcome, TransactionStep step)
    {
        ArgumentNullException.ThrowIfNull(outcome);
        ArgumentNullException.ThrowIfNull(step);
        if (outcome.Commands is null || outcome.Results.IsEmpty)
        {
            throw new InvalidOperationException($"The outcome ({outcome.Fate}) has no results of steps. {outcome.Detail}".TrimEnd());
        }

        int index = Array.IndexOf(outcome.Commands, step);
        return index >= 0 && !step.IsWithoutResult && (step.Space, step.Group) == (_keys?.Space ?? "", Group)
            ? MachineReplies.Decode(outcome.Results[index], Codecs.Result, outcome.Proofs.FirstOrDefault().Vote)
            : throw new ArgumentException("The step is of another transaction or machine, or has no result.", nameof(step));
    }

    private SpaceKey KeyOfCommand(TCommand command) => _keys?.OfCommand(command) ?? default;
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

    public static Reply<T> Decode<T>(in Reply<ReadOnlyMemory<byte>> reply, ICommandCodec<T> codec) => reply.With(Decode(reply.Result, codec, reply.Coordinate));

    public static T Decode<T>(ReadOnlyMemory<byte> encoded, ICommandCodec<T> codec, Coordinate coordinate) =>
        TryDecode(codec, encoded.Span, out T? value, out string? refusal) ? value : throw new ReplyUnreadableException(refusal, coordinate);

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

    internal string Refusal { get; } = refusal;
}
