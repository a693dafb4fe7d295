using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Replicas.Tests.StateMachines.Handoffs;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Replicas.Tests.StateMachines.Transactions;

/// <summary>A group of <c>kv</c> that takes part in transactions.</summary>
internal sealed class TransactionReplica(ulong group, KeysAtBirth? keys = null, StateMachineDefinition? machine = null)
{
    public ShardReplica Shard { get; } = new(machine ?? KvMachine.Definition, new GroupId(group), keys);

    public static TransactionId Id(ulong nonce, ulong start = 0) => new(new LogTime(start), nonce);

    public static PartAnchor Anchor(ulong group, string key) => new("", new GroupId(group), SpaceKey.OfText(key));

    public static TransactionCheck Reads(string key, byte[] answer) => new(KvQueries.Get(key), AnswerDigest.Of(answer));

    public TransactionAnswer Execute(TransactionId id, string key, params byte[][] commands) => Begin(CommandKind.Execute, Order(id, 0, key, [], [], commands));

    public TransactionAnswer Prepare(TransactionId id, uint part, PartAnchor[] parts, params byte[][] commands) =>
        Begin(CommandKind.Prepare, Order(id, part, Encoding.UTF8.GetString(parts[part].Key.Bytes), parts, [], commands));

    public TransactionAnswer Begin(CommandKind kind, PartOrder order) => Tell(kind, TransactionCodec.Encode(order));

    public TransactionAnswer Finish(TransactionId id, uint part, string key, LogTime? committedAt = null, AbortReason reason = AbortReason.Wounded) =>
        Tell(CommandKind.Finish, FinishOf(id, part, key, committedAt, reason));

    public TransactionAnswer Probe(TransactionId id, uint part, string key) => Tell(CommandKind.Probe, PartNamed(id, part, key));

    public TransactionAnswer Settle(TransactionId id, string key) => Tell(CommandKind.Settle, PartNamed(id, 0, key));

    public TransactionAnswer[] Conclude(params (CommandKind Kind, byte[] Payload)[] orders)
    {
        var commands = new CommandBatchWriter();
        Array.ForEach(orders, order => commands.Add(new CommandView { Kind = order.Kind, Payload = order.Payload }));
        return TransactionAnswer.TryDecodeAll(Shard.Apply(CommandKind.Conclude, commands.Take()).Result)!;
    }

    public TransactionAnswer Close() => Tell(CommandKind.Close, []);

    public TransactionAnswer Tell(CommandKind kind, byte[] payload)
    {
        Told told = Shard.Apply(kind, payload);
        return TransactionAnswer.TryDecode(told.Result, out TransactionAnswer? answer) && told.Status == Protocol.Sessions.CommandStatus.Applied
            ? answer
            : throw new InvalidDataException($"{told.Status} {told.Text}");
    }

    /// <summary>Lets time pass in a log that never stands still for long.</summary>
    public void Live(ulong milliseconds)
    {
        for (ulong end = Shard.Now + milliseconds; Shard.Now < end;)
        {
            Shard.Now += TransactionLimits.LullMs;
            Shard.Apply(CommandKind.NoteTime, []);
        }
    }

    public Told Plain(byte[] command) => Shard.Apply(new CommandView { Payload = command });

    /// <summary>The value, or the outcome when there is none to be told.</summary>
    public string Read(string key, bool isLinearizable = true)
    {
        (QueryOutcome outcome, byte[] answer) = Ask(KvQueries.Get(key), isLinearizable);
        return outcome == QueryOutcome.Answered ? Encoding.UTF8.GetString(KvResult.Read(answer)!.Value.GetValueOrDefault().Span) : outcome.ToString();
    }

    public (QueryOutcome Outcome, byte[] Answer) Ask(byte[] query, bool isLinearizable = true)
    {
        using var answer = new PooledBuffer();
        return (Shard.State.Query(query, scope: null, answer, isLinearizable), answer.WrittenSpan.ToArray());
    }

    /// <summary>The value at a moment; null when that cannot be told.</summary>
    public string? ReadAt(ulong moment, string key)
    {
        using var answer = new PooledBuffer();
        QueryOutcome outcome = Shard.State.QueryAt(new LogTime(moment), KvQueries.Get(key), scope: null, answer);
        if (outcome != QueryOutcome.Answered)
        {
            Assert.True(outcome == QueryOutcome.TooStale && MomentRefusal.TryDecode(answer.WrittenSpan, out MomentRefusal refusal)
                && (refusal.Now.UnixMilliseconds <= moment || refusal.Since.UnixMilliseconds > moment || refusal.InDoubtSince is not null), Encoding.UTF8.GetString(answer.WrittenSpan));
        }

        return outcome == QueryOutcome.Answered ? Encoding.UTF8.GetString(KvResult.Read(answer.WrittenSpan.ToArray())!.Value.GetValueOrDefault().Span) : null;
    }

    public static PartOrder Order(TransactionId id, uint part, string key, PartAnchor[] parts, TransactionCheck[] checks, params byte[][] commands) =>
        new(new TransactionPartId(id, new PartNumber(part)), SpaceKey.OfText(key), [.. checks], [.. commands.Select(command => (ReadOnlyMemory<byte>)command)], [.. parts]);

    public static byte[] FinishOf(TransactionId id, uint part, string key, LogTime? committedAt = null, AbortReason reason = AbortReason.Wounded) => TransactionCodec.Encode(new FinishOrder(
        new TransactionPartId(id, new PartNumber(part)), SpaceKey.OfText(key), committedAt is not null, committedAt ?? default, committedAt is null ? reason : default, ""));

    public static byte[] PartNamed(TransactionId id, uint part, string key) =>
        TransactionCodec.Encode(new NamedPart(new TransactionPartId(id, new PartNumber(part)), SpaceKey.OfText(key)));
}
