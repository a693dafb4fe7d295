using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Attempts;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Tests.Copying;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>Two shards that call a limited destination. The first has all keys until <see cref="MoveUpperHalf"/>.</summary>
internal sealed class LimitedShards
{
    public const string Destination = "model";

    private ulong _handoffs;

    public LimitedShards(int? limit) => Deploy(limit);

    public TestShard[] Shards { get; } = [TestHandoff.NewShard(1, KeyRange.All), TestHandoff.NewShard(2, range: null)];

    /// <summary>What the provider sees.</summary>
    public List<Attempt> Running { get; } = [];

    public string RunningKeys => string.Concat(Running.Select(call => call.Item.LimitKey).Order(StringComparer.Ordinal));

    public List<ServiceAnswer> Answers { get; } = [];

    /// <summary>All that was sent to and from gates.</summary>
    public List<EntityRequest> Messages { get; } = [];

    public Func<GateMessage, bool> Loses { get; set; } = _ => false;

    public static Send CallOf(string key) => new(TestShard.Call(Destination)) { LimitKey = key, IsUnordered = true };

    public TestShard ShardOf(ByteString key) => Shards[_handoffs % 2 == 1 && TestHandoff.Upper.Contains(ShardingKind.Hash, key.Span) ? 1 : 0];

    /// <summary>Gives each shard a new leader, who knows nothing but the store.</summary>
    public void Deploy(int? limit, bool isFirstLeader = true)
    {
        for (int i = 0; i < Shards.Length; i++)
        {
            Shards[i] = Shards[i].Restart();
            Shards[i].Policy = new OutboxPolicy { MaxRunningPerKey = limit, WantsLoggedAttempts = true };
            Shards[i].IsFirstLeader = isFirstLeader;
            Shards[i].Sees = view => view with { PresenceOf = (_, _) => Presence.Here };
        }
    }

    public void Commit(string entity, Outcome outcome)
    {
        Assert.Equal(Verdict.Done, ShardOf(ByteString.CopyFromUtf8(entity)).Commit(entity, outcome));
        Settle();
    }

    public void Call(string entity, string key, int count = 1) => Commit(entity, TestShard.Sending(Enumerable.Repeat(CallOf(key), count)));

    public void Deliver(EntityRequest message) => Assert.Equal(Verdict.Done, ShardOf(message.Key).Apply(message));

    public void End(Attempt call, AttemptResult? result = null)
    {
        Running.Remove(call);
        TestShard shard = ShardOf(call.Item.Call.Key);
        Settlement end = shard.Scheduler.Complete(call, result ?? AttemptResult.Done(), new LogTime(shard.Now));
        shard.Apply(CommandKind.SettleOwed, new Settlements { Rows = { end } }.ToByteArray());
        Array.ForEach(Shards, each => each.Scheduler.Hear(end, isOver: true, default));
        Settle();
    }

    public void Wait(ulong milliseconds)
    {
        Array.ForEach(Shards, shard => shard.Wait(milliseconds));
        Settle();
    }

    /// <summary>Splits the first shard, or merges the two again.</summary>
    public void MoveUpperHalf()
    {
        var handoff = new TestHandoff(Shards[_handoffs % 2], Shards[1 - (_handoffs % 2)], ++_handoffs);
        while (!handoff.Offer())
        {
            handoff.Giver.Wait(1);
        }

        while (!handoff.CopyPage())
        {
            handoff.Taker.Wait(1);
        }

        Assert.Equal(HandoffRefusal.None, handoff.Freeze());
        Assert.Equal(HandoffRefusal.None, handoff.CarryParcel());
        handoff.Release();
        Wait(1);
    }

    /// <summary>Delivers messages until nothing more begins.</summary>
    public void Settle()
    {
        while (Shards.SelectMany(shard => shard.Plan().Select(attempt => (shard, attempt))).ToArray() is [_, ..] begun)
        {
            Array.ForEach(begun, each => Carry(each.shard, each.attempt));
        }
    }

    /// <summary>Ends every call, and checks that the limit has left nothing behind.</summary>
    public void Finish()
    {
        while (Running is [var first, ..])
        {
            End(first);
        }

        Assert.All(Shards, shard => Assert.Empty(shard.Machine.Tables.Queues.Rows));
        Assert.All(Shards, shard => Assert.False(shard.Machine.Tables.Scan(EntityTable.Gates).MoveNext()));
        Assert.All(Shards, shard => Assert.False(shard.Machine.Tables.Scan(EntityTable.QueueIndex).MoveNext()));
    }

    private void Carry(TestShard shard, Attempt attempt)
    {
        if (attempt.Item.Queue == Destination)
        {
            Assert.Equal(AttemptStage.Started, attempt.Stage);
            Running.Add(attempt);
            return;
        }

        if (!GateMessages.IsOne(attempt.Item))
        {
            Answers.Add(attempt.Item.Call.Message.Answer);
        }
        else if (GateMessages.CommandOf(attempt.Item) is var message && !Loses(message.GateMessage))
        {
            Messages.Add(message);
            Deliver(message);
        }

        shard.End(attempt, AttemptResult.Done());
    }
}
