using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class FairnessTests
{
    private readonly TestShard _shard = new();

    [Fact]
    public void A_hanging_destination_delays_neither_another_nor_timers_nor_messages()
    {
        for (int i = 0; i < 2000; i++)
        {
            _shard.Commit($"order/{i}", Sending(Call("cards")));
        }

        Assert.Equal(4, _shard.Plan().Count);

        _shard.Commit("order/0", new Outcome { Sends = { Call("mail"), Message("order/1") }, Timers = { Timer("remind", Start + 10) } });
        _shard.Wait(10);

        Assert.Equal(["$entity", "$timers", "mail"], _shard.Plan().Select(attempt => attempt.Item.Queue).Order(StringComparer.Ordinal));
        Assert.Equal(new QueueStatus("cards", 2000, 0, new LogTime(Start)), _shard.Queue("cards"));
    }

    [Fact]
    public void One_message_does_not_wait_for_another_entitys_newsletter()
    {
        _shard.Commit("list/a", Sending(Enumerable.Range(0, 1000).Select(i => Message($"reader/{i}"))));
        for (int round = 0; round < 50; round++)
        {
            _shard.Plan().ForEach(attempt => _shard.Handle(attempt));
        }

        _shard.Commit("user/z", Sending(Message("user/y")));

        Assert.Contains("user/z", _shard.Plan().Select(OwnerOf));
    }

    [Fact]
    public void Every_message_is_attempted_once_and_in_the_order_of_its_pair()
    {
        var random = new Random(1);
        List<Attempt> running = [];
        Dictionary<string, int> sent = [], handled = [];
        for (int step = 0; step < 3000 || running.Count > 0; step++)
        {
            (string from, string to) = ($"e/{random.Next(20)}", $"e/{random.Next(20)}");
            if (step < 3000 && random.Next(2) == 0)
            {
                _shard.Commit(from, Sending(Message(to, $"{sent[from + to] = sent.GetValueOrDefault(from + to) + 1}")));
            }
            else if (running.Count > 0)
            {
                Attempt attempt = running[random.Next(running.Count)];
                string pair = OwnerOf(attempt) + attempt.Item.Call.Key.ToStringUtf8();
                running.Remove(attempt);
                Assert.Equal($"{handled[pair] = handled.GetValueOrDefault(pair) + 1}", attempt.Item.Call.Message.Name);
                Assert.Equal(Verdict.Done, _shard.Handle(attempt));
            }

            running.AddRange(_shard.Plan());
        }

        Assert.Equal(sent, handled);
        Assert.False(_shard.Machine.Tables.Scan(EntityTable.QueueIndex).MoveNext());
        Assert.False(_shard.Machine.Tables.Scan(EntityTable.Followers).MoveNext());
        Assert.Empty(_shard.Machine.ReadQueues(new LogTime(_shard.Now)));
    }

    [Fact]
    public void Work_that_waits_for_a_retry_holds_no_slot()
    {
        _shard.Commit("hub/a", Sending(Enumerable.Range(0, 9).Select(i => Message($"reader/{i}"))));
        _shard.Plan().ForEach(attempt => _shard.End(attempt, AttemptResult.Failed("no")));
        _shard.Plan().ForEach(attempt => _shard.End(attempt, AttemptResult.Failed("no")));

        Assert.Equal("reader/8", Assert.Single(_shard.Plan()).Item.Call.Key.ToStringUtf8());

        _shard.Wait(100);
        Assert.Equal([1u, 1u, 1u], _shard.Plan().Select(attempt => attempt.Item.Attempts));
    }

    [Fact]
    public void Messages_to_an_entity_that_hangs_leave_the_slots_to_others()
    {
        for (int i = 0; i < 2000; i++)
        {
            _shard.Commit($"sender/{i}", Sending(Message("stuck/a")));
        }

        _shard.Commit("sender/z", Sending(Message("fine/a")));
        List<Attempt> begun = [];
        for (int round = 0; round < 3; round++)
        {
            begun.AddRange(_shard.Plan());
            _shard.Wait((ulong)SlowAttempts.ShortestLimit.TotalMilliseconds);
        }

        Assert.Equal([.. Enumerable.Repeat("stuck/a", 8), "fine/a"], begun.Select(attempt => attempt.Item.Call.Key.ToStringUtf8()));
    }

    [Fact]
    public void An_overload_that_makes_every_delivery_slow_begins_no_more_of_them()
    {
        _shard.Commit("hub/a", Sending(Enumerable.Range(0, 1000).Select(i => Message($"reader/{i}"))));
        List<Attempt> running = _shard.Plan();
        for (int step = 1; step <= 40; step++)
        {
            // Each delivery takes a second.
            _shard.Wait(250);
            foreach (Attempt attempt in running.FindAll(each => each.BeganAt.UnixMilliseconds + 1000 <= _shard.Now))
            {
                _shard.Handle(attempt);
                running.Remove(attempt);
            }

            running.AddRange(_shard.Plan());
        }

        Assert.Equal(4, running.Count);
    }

    [Fact]
    public void Messages_take_fewer_slots_while_clients_call()
    {
        _shard.Pressure = Pressure.Calling;
        _shard.Commit("hub/a", Sending(Enumerable.Range(0, 9).Select(i => Message($"reader/{i}"))));

        Assert.Single(_shard.Plan());
    }

    [Fact]
    public void A_paused_queue_begins_nothing_until_it_is_resumed()
    {
        _shard.Paused = PausedQueues.All;
        _shard.Commit("order/a", new Outcome { Sends = { Call("cards"), Message("order/b") }, Timers = { Timer("remind", Start) } });
        _shard.Wait(1);
        Assert.Equal(OwedQueues.Messages, Assert.Single(_shard.Plan()).Item.Queue);

        _shard.Paused = PausedQueues.All.With(OwedQueues.Timers, isPaused: false);
        Assert.Equal(OwedQueues.Timers, Assert.Single(_shard.Plan()).Item.Queue);
    }

    [Theory]
    [InlineData("client", "cards", "cards")]
    [InlineData("client", "mail", null)]
    [InlineData("client", OwedQueues.Messages, OwedQueues.Messages)]
    [InlineData("timer", OwedQueues.Messages, OwedQueues.Messages)]
    [InlineData("message", "cards", "cards")]
    [InlineData("message", OwedQueues.Messages, null)]
    public void Only_who_adds_to_a_full_queue_waits_and_a_message_may_always_send_messages(string cause, string queue, string? expected)
    {
        _shard.Policy = new OutboxPolicy { MostBacklog = 2 };
        _shard.Commit("order/a", Sending(Call("cards"), Call("cards"), Call("mail"), Message("order/b"), Message("order/b")));
        _shard.Commit("order/b", Sending(Enumerable.Repeat(Message("order/a"), 64)));
        Outcome outcome = Sending(queue == OwedQueues.Messages ? Message("order/c") : Call(queue));
        outcome.Origin = cause switch
        {
            "client" => new Origin { Caller = 1, Sequence = 1 },
            "timer" => new Origin { Timer = "t", TimerToken = 1 },
            _ => new Origin { Receipt = ByteString.CopyFromUtf8("m1") },
        };
        byte[] command = _shard.RequestOf("order/b", outcome).ToByteArray();

        Assert.Equal(expected, _shard.State.Queues.FullQueueOf(new CommandView { Kind = CommandKind.User, Payload = command }, _shard));
    }

    [Theory]
    [InlineData(1, "order0/new", "$entity")]
    [InlineData(1, "invoice/new", null)]
    [InlineData(10, "order0/new", "$entity")]
    [InlineData(10, "invoice/new", null)]
    public void A_full_queue_of_messages_has_room_only_for_other_types(int types, string sender, string? expected)
    {
        _shard.Policy = new OutboxPolicy { MostBacklog = 20 };
        foreach (int order in Enumerable.Range(0, 20))
        {
            _shard.Commit($"order{order % types}/{order}", Sending(Message("order/b")));
        }

        Outcome outcome = Sending(Message("order/c"));
        outcome.Origin = new Origin { Caller = 1, Sequence = 1 };
        byte[] payload = _shard.RequestOf(sender, outcome).ToByteArray();

        var command = new CommandView { Kind = CommandKind.User, Payload = payload };
        Assert.Equal(expected, _shard.State.Queues.FullQueueOf(command, _shard));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(2, true)]
    public void A_quota_passes_a_message_that_shortens_the_backlog(int sends, bool isHeldBack)
    {
        Outcome outcome = Sending(Enumerable.Repeat(Message("order/c"), sends));
        outcome.Origin = new Origin { Receipt = ByteString.CopyFromUtf8("m1") };

        Assert.Equal(isHeldBack, _shard.Machine.MayGrow(_shard.RequestOf("order/new", outcome).ToByteArray()));
    }

    [Fact]
    public void The_age_of_a_queue_follows_its_oldest_item()
    {
        for (int i = 0; i < 100; i++)
        {
            _shard.Commit("order/a", Sending(Call("cards")));
            _shard.Wait(1000);
        }

        for (int i = 0; i < 95; i++)
        {
            Assert.InRange(
                _shard.Queue("cards").Oldest!.Value.UnixMilliseconds, Start + ((ulong)Math.Max(0, i - 40) * 1000), Start + ((ulong)i * 1000));
            _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Done());
            _shard.Paused = PausedQueues.All;
            _shard.Plan();
            _shard.Paused = PausedQueues.None;
        }

        Assert.InRange(_shard.Queue("cards").Oldest!.Value.UnixMilliseconds, Start + 93_000, Start + 95_000);
    }
}
