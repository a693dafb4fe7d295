using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Attempts;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Scheduling.Limits;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.LimitedShards;

namespace ActorPhysics.Entities.Tests.Scheduling;

public sealed class CallLimitTests
{
    private readonly LimitedShards _cluster = new(limit: 2);

    private TestShard Shard => _cluster.Shards[0];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Each_key_uses_exactly_its_limit_through_elections_handoffs_and_late_copies(int seed)
    {
        var random = new Random(seed);
        Dictionary<string, int> pending = new(StringComparer.Ordinal) { ["a"] = 0, ["b"] = 0, ["c"] = 0, [""] = 0 };
        for (int step = 0; step < 400; step++)
        {
            switch (random.Next(20))
            {
                case 0:
                    _cluster.Deploy(limit: 2, isFirstLeader: false);
                    break;
                case 1:
                    _cluster.MoveUpperHalf();
                    break;
                case < 7 when _cluster.Messages.Count > 0:
                    _cluster.Deliver(_cluster.Messages[random.Next(_cluster.Messages.Count)]);
                    break;
                case < 18 when _cluster.Running.Count > 0:
                    Attempt call = _cluster.Running[random.Next(_cluster.Running.Count)];
                    pending[call.Item.LimitKey]--;
                    _cluster.End(call);
                    break;
                default:
                    string key = pending.Keys.ElementAt(random.Next(pending.Count));
                    pending[key] += 6;
                    _cluster.Call($"t/{random.Next(20)}", key, count: 6);
                    break;
            }

            _cluster.Settle();
            Assert.All(pending, key => Assert.Equal(Math.Min(2, key.Value), _cluster.Running.Count(call => call.Item.LimitKey == key.Key)));
            QueueRow[] queues = [.. _cluster.Shards.SelectMany(shard => shard.Machine.Tables.Queues.Rows)];
            Assert.All(pending, key => Assert.Equal(key.Value, queues.Sum(queue => KeyBacklogs.Of(queue, key.Key))));
            Assert.Equal(pending.Values.Sum() - _cluster.Running.Count, queues.Sum(queue => queue.Parked));
        }

        _cluster.Finish();
    }

    [Fact]
    public void A_backlog_costs_no_messages_entries_or_reads_and_delays_no_other_key()
    {
        _cluster.Call("t/batch", "a", count: 5000);
        Assert.InRange(_cluster.Messages.Count, 1, 10);

        _cluster.Deploy(limit: 2);
        long rowsRead = Shard.Machine.Tables.Store.RowsRead;
        ulong entries = Shard.State.Applied.Index.Value;
        _cluster.Wait(600_000);
        Assert.Equal(entries + 1, Shard.State.Applied.Index.Value);

        _cluster.Call("t/chat", "b");
        _cluster.End(_cluster.Running[0]);
        Assert.Equal("aab", _cluster.RunningKeys);
        Assert.InRange(Shard.Machine.Tables.Store.RowsRead - rowsRead, 1, 500);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void More_keys_than_the_leader_keeps_track_of_all_get_their_places()
    {
        Shard.Paused = PausedQueues.All;
        _cluster.Commit("t/a", TestShard.Sending(Enumerable.Range(0, 4200).Select(key => CallOf($"{key}"))));

        Shard.Paused = PausedQueues.None;
        for (int step = 0; step < 100; step++)
        {
            _cluster.Wait(1);
        }

        Assert.Equal(0, Shard.Queue(Destination).WaitingForLimit);
    }

    [Fact]
    public void A_full_backlog_refuses_only_its_own_key()
    {
        Shard.Policy = Shard.Policy with { MostBacklog = 10 };
        _cluster.Commit("t/a", TestShard.Sending(Enumerable.Repeat(new Send(CallOf("a")) { IsUnordered = false }, 10)));
        _cluster.Call("t/b", "b", count: 9);

        Assert.Equal((Destination, null, null), (FullQueueOf("a"), FullQueueOf("b"), FullQueueOf("")));
        Assert.True(Shard.State.Queues.IsFull(Destination, Shard));
        _cluster.End(_cluster.Running[0]);
        Assert.Null(FullQueueOf("a"));
        Assert.False(Shard.State.Queues.IsFull(Destination, Shard));

        string? FullQueueOf(string key) => Shard.State.Queues.FullQueueOf(
            new CommandView { Kind = CommandKind.User, Payload = Shard.RequestOf("t/c", TestShard.Sending(CallOf(key))).ToByteArray() }, Shard);
    }

    [Fact]
    public void A_waiting_call_ends_as_certainly_not_made_also_under_a_later_leader()
    {
        _cluster.Call("t/busy", "a", count: 2);
        _cluster.Commit("t/a", TestShard.Sending(new Send(CallOf("a")) { Name = "x" }, new Send(CallOf("a")) { Deadline = TestShard.Start + 50 }));
        _cluster.Deploy(limit: 2, isFirstLeader: false);

        _cluster.Commit("t/a", TestShard.Sending(new Send { Cancel = "x" }));
        _cluster.Wait(50);

        Assert.Equal([(true, true), (true, false)], _cluster.Answers.Select(answer => (answer.HasRefusal, answer.IsCancelled)));
        _cluster.Finish();
    }

    [Fact]
    public void A_cancelled_call_keeps_its_place_until_its_attempt_ends()
    {
        _cluster.Call("t/erased", "a", count: 10);
        _cluster.Call("t/other", "a");

        _cluster.Commit("t/erased", new Outcome { Deleted = true, Erases = true, CancelsCalls = true });
        Assert.Equal(["t/erased", "t/erased"], _cluster.Running.Select(TestShard.OwnerOf));
        _cluster.End(_cluster.Running[0], AttemptResult.Failed("cancelled"));

        Assert.Equal(["t/erased", "t/other"], _cluster.Running.Select(TestShard.OwnerOf));
        _cluster.Finish();
    }

    [Fact]
    public void A_backoff_and_a_dead_letter_give_their_places_back_and_wait_for_new_ones()
    {
        _cluster.Call("t/a", "a", count: 4);
        _cluster.End(_cluster.Running[0], AttemptResult.Failed("busy"));
        _cluster.End(_cluster.Running[0], AttemptResult.Dead("refused"));
        Assert.Equal("aa", _cluster.RunningKeys);

        _cluster.Wait(1000);
        Shard.ChangeDead(DeadLetterAction.Requeue);
        _cluster.Settle();
        Assert.Equal([0u, 0u], _cluster.Running.Select(call => call.Item.Attempts));

        _cluster.End(_cluster.Running[0]);
        Assert.Equal([0u, 1u], _cluster.Running.Select(call => call.Item.Attempts));
        _cluster.Finish();
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(12, 12)]
    [InlineData(null, 18)]
    public void A_deployment_changes_the_limit_of_waiting_calls(int? limit, int running)
    {
        _cluster.Call("t/a", "a", count: 20);

        _cluster.Deploy(limit);
        _cluster.End(_cluster.Running[0]);
        _cluster.End(_cluster.Running[0]);

        Assert.Equal(running, _cluster.Running.Count);
        _cluster.Finish();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_paused_destination_or_entity_keeps_no_place(bool isEntity)
    {
        _cluster.Call("t/a", "a", count: 10);
        Shard.Paused = isEntity ? PausedQueues.None : PausedQueues.All;
        _cluster.Commit("t/a", new Outcome { Steering = isEntity ? Steering.Pause : Steering.None });
        _cluster.End(_cluster.Running[0]);
        _cluster.End(_cluster.Running[0]);
        Assert.Empty(_cluster.Running);
        Assert.False(Shard.Machine.Tables.Scan(EntityTable.Gates).MoveNext());

        Shard.Paused = PausedQueues.None;
        _cluster.Commit("t/a", new Outcome { Steering = Steering.Resume });
        Assert.Equal("aa", _cluster.RunningKeys);
        _cluster.Finish();
    }

    [Fact]
    public void A_restored_shard_frees_the_places_of_the_former_cluster()
    {
        _cluster.Call("t/a", "a", count: 10);
        _cluster.Running.Clear();
        _cluster.Shards[0] = Shard.Restore(incarnation: 8);
        _cluster.Deploy(limit: 2, isFirstLeader: false);
        Shard.Sees = view => view with { PresenceOf = (_, _) => Presence.Gone };

        _cluster.Settle();
        _cluster.Wait(60_000);

        Assert.Equal("aa", _cluster.RunningKeys);
    }

    [Theory]
    [InlineData((int)GateMessageKind.Ask)]
    [InlineData((int)GateMessageKind.Grant)]
    [InlineData((int)GateMessageKind.Release)]
    public void The_audit_makes_up_for_lost_messages(int lost)
    {
        _cluster.Loses = message => (int)message.Kind == lost;
        _cluster.Call("t/a", "a", count: 10);
        Array.ForEach([.. _cluster.Running], call => _cluster.End(call));
        Assert.Empty(_cluster.Running);
        _cluster.Loses = _ => false;
        var audit = new TicketAudit();
        EntityTables tables = Shard.Machine.Tables;
        Assert.Empty(audit.Plan(tables, MonotonicTime.FromMilliseconds(0)));

        Array.ForEach(FindRepairs(), _cluster.Deliver);
        _cluster.Settle();

        Assert.Equal("aa", _cluster.RunningKeys);
        Assert.Empty(FindRepairs());
        _cluster.Finish();

        EntityRequest[] FindRepairs() =>
        [
            .. audit.Plan(tables, audit.Due)
                .Select(check => check.RepairFor((TicketStatus)EntityQueries.Answer(tables, check.Query))).OfType<EntityRequest>(),
        ];
    }

    [Fact]
    public void Waiting_is_listed_and_is_no_delay()
    {
        Shard.Policy = Shard.Policy with { Timeout = TimeSpan.FromHours(1) };
        _cluster.Call("t/a", "a", count: 3);
        _cluster.Wait(600_000);

        Assert.Null(Shard.Calls.FindDelay(Shard.Queue(Destination)));
        Assert.Equal((3, 1), (Shard.Machine.ReadPending(Destination).Count(), Shard.Queue(Destination).WaitingForLimit));
        EntityDetails details = EntityInspection.Read(Shard.Machine.Tables, ByteString.CopyFromUtf8("t/a"), eventsBefore: 0);
        Assert.Equal([false, false, true], details.Pending.Select(work => work.WaitsForLimit));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_call_that_keeps_failing_is_late_also_while_it_waits_for_a_place(int failures, bool isLate)
    {
        Shard.Policy = Shard.Policy with { Timeout = TimeSpan.FromHours(1) };
        _cluster.Call("t/failing", "a");
        for (int i = 0; i < failures; i++)
        {
            _cluster.Wait(1000);
            _cluster.End(Assert.Single(_cluster.Running), AttemptResult.Failed("down"));
        }

        _cluster.Call("t/a", "a", count: 20);
        _cluster.Call("t/b", "b", count: 20);
        _cluster.Wait(600_000);

        Assert.Equal(isLate, Shard.Calls.FindDelay(Shard.Queue(Destination)) is not null);
    }

    [Fact]
    public void A_late_success_withdraws_the_request_for_another_place()
    {
        _cluster.Call("t/a", "a", count: 3);
        Attempt lost = _cluster.Running[0];
        _cluster.End(lost, AttemptResult.Lost(lost, "silent"));
        _cluster.Wait(1000);
        Assert.Equal(1, Shard.Queue(Destination).WaitingForLimit);

        _cluster.End(lost);

        Assert.Equal((0, "aa"), (Shard.Queue(Destination).WaitingForLimit, _cluster.RunningKeys));
        _cluster.Finish();
    }

    [Fact]
    public void A_quota_holds_back_no_message_of_a_gate()
    {
        _cluster.Call("t/a", "a", count: 3);
        _cluster.Finish();

        Assert.Equal(3, _cluster.Messages.DistinctBy(message => message.GateMessage.Kind).Count());
        Assert.DoesNotContain(_cluster.Messages, message => Shard.Machine.MayGrow(message.ToByteArray()));
    }

    [Fact]
    public void A_call_from_before_the_limit_counts_for_the_tenant_in_its_request_values()
    {
        Send call = CallOf("");
        call.Message.Context = new MessageContext { Values = { new ContextValue { Name = "tenant", Value = "a" } } };
        _cluster.Call("t/a", "a");

        _cluster.Commit("t/b", TestShard.Sending(call, call));

        Assert.Equal(2, _cluster.Running.Count);
    }
}
