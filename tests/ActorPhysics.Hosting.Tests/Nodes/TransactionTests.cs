using System.Globalization;
using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>Transactions over the shards of a space on real nodes.</summary>
[Trait("Seed", "5.5")]
public sealed class TransactionTests : IAsyncLifetime
{
    private const string Settings = """
        config { group = 9, report-interval = 100 ms, absent-after = 3 s }
        groups = [ { id = 9, name = config, machine = config, members = [1, 2, 3] }, { id = 1, name = ledger, machine = kv, members = [1, 2, 3] } ]
        spaces = [ { name = bank, shards = 4 } ]
        transactions { in-doubt-after = 200 ms }
        """;

    private readonly TestCluster _cluster = new(nodes: 3, Settings);
    private ActorPhysicsClient _client = null!;
    private KvSpaceClient _bank = null!;

    public async Task InitializeAsync()
    {
        await _cluster.StartAsync();
        _client = await _cluster.ConnectAsync();
        _bank = new KvSpaceClient(_client, "bank");
        await TestCluster.UntilAsync(async () =>
        {
            try
            {
                return (await _bank.Space.MapAsync()).Shards.Length == 4;
            }
            catch (RequestRefusedException)
            {
                return false;
            }
        });
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Money_moves_between_shards_or_not_at_all()
    {
        (string from, string to) = await TwoShardsAsync();
        await _bank.AddAsync(from, 100);

        TransactionOutcome done = await _client.Transactions.ExecuteAsync([_bank.Add(from, -70, atLeast: 0), _bank.Add(to, 70)]).Within();
        Assert.Equal((TransactionFate.Committed, "30", "70"), (done.Fate, TextOf(done, 0), TextOf(done, 1)));
        ILookup<GroupId, GroupStatus> groups = (await _client.StatusAsync()).SelectMany(report => report.Status!.Groups).ToLookup(group => group.Group);
        Assert.Equal(done.Time, done.TryProve(group => groups[group].First().Configuration)?.Time);

        TransactionOutcome refused = await _client.Transactions.ExecuteAsync([_bank.Add(from, -70, atLeast: 0), _bank.Add(to, 70)]).Within();
        Assert.Equal((TransactionFate.Aborted, AbortReason.Precondition), (refused.Fate, refused.Reason));
        Assert.Equal(("30", "70"), (await ReadAsync(from), await ReadAsync(to)));
        Assert.Equal(TransactionFate.Committed, (await _client.Transactions.AskAsync(done.Handle).Within()).Fate);
        Assert.Equal(TransactionFate.Aborted, (await _client.Transactions.AskAsync(refused.Handle).Within()).Fate);
    }

    [Fact]
    public async Task A_transaction_spans_spaces_and_groups()
    {
        var ledger = new GroupId(1);
        TransactionOutcome outcome = await _client.Transactions.ExecuteAsync(
            [_bank.Add("a", 5), TransactionStep.Do(ledger, KvCommands.Put("note", "a has 5"u8))]).Within();

        Assert.True(outcome.IsCommitted, outcome.Detail);
        Assert.Equal("a has 5", (await _client.GetAsync("note")).Result);
    }

    [Fact]
    public async Task A_part_that_nobody_can_do_leaves_no_lock_behind()
    {
        RequestRefusedException refusal = await Assert.ThrowsAsync<RequestRefusedException>(() => _client.Transactions.ExecuteAsync(
            [_bank.Put("kept", "never"u8.ToArray()), TransactionStep.Do(new GroupId(77), KvCommands.Put("a", "b"u8))]).Within());
        Assert.Equal(ResponseOutcome.NoSuchGroup, refusal.Outcome);

        // Both wait for as long as the key is held.
        await _bank.PutAsync("kept", "free"u8.ToArray()).AsTask().Within();
        Assert.Equal("free", await ReadAsync("kept"));
    }

    [Fact]
    public async Task A_client_whose_clock_is_an_hour_ahead_goes_by_the_groups_time()
    {
        ActorPhysicsClient client = await _cluster.ConnectAsync(new ClockAhead(TimeSpan.FromHours(1)));
        var bank = new KvSpaceClient(client, "bank");
        Assert.True((await client.Transactions.ExecuteAsync([bank.Add("late", 1)]).Within()).IsCommitted);

        TransactionOutcome second = await client.Transactions.ExecuteAsync([bank.Add("late", 1)]).Within();
        Assert.True(second.IsCommitted);
        Assert.InRange(second.Handle.Id.Start.UnixMilliseconds, 0UL, (ulong)DateTimeOffset.UtcNow.AddMinutes(1).ToUnixTimeMilliseconds());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public async Task A_snapshots_moment_comes_from_the_groups_whatever_the_clients_clock_says(int hours)
    {
        ActorPhysicsClient client = await _cluster.ConnectAsync(new ClockAhead(TimeSpan.FromHours(hours)));
        var bank = new KvSpaceClient(client, "bank");
        TransactionOutcome written = await _client.Transactions.ExecuteAsync([_bank.Add($"moment{hours}", 1)]).Within();

        (LogTime moment, int items) = await client.ReadSnapshotAsync(
            async level => (level.Moment, (await bank.RangeAsync($"moment{hours}", level: level)).Items.Length), written.Time).Within();

        Assert.NotEqual(0, items);
        Assert.InRange(moment.MillisecondsSince(written.Time), 0UL, (ulong)TimeSpan.FromMinutes(30).TotalMilliseconds);
    }

    private sealed class ClockAhead(TimeSpan lead) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + lead;
    }

    [Fact]
    public async Task A_command_about_another_key_than_its_step_says_is_refused()
    {
        TransactionOutcome outcome = await _client.Transactions.ExecuteAsync(
            [TransactionStep.Do(_bank.Space, "said"u8.ToArray(), KvCommands.Put("meant", "x"u8))]).Within();
        Assert.Equal((TransactionFate.Aborted, AbortReason.Refused), (outcome.Fate, outcome.Reason));
        Assert.Equal("", await ReadAsync("meant"));
    }

    [Fact]
    [Trait("Pitfall", "51")]
    public async Task A_transaction_that_read_what_another_changed_is_aborted()
    {
        (string one, string other) = await TwoShardsAsync();
        Transaction first = _client.Transactions.Begin();
        Transaction second = _client.Transactions.Begin();

        // Each reads both and writes one: together they would be a write skew.
        foreach (Transaction transaction in (Transaction[])[first, second])
        {
            await transaction.ReadAsync(_bank.Space, Encoding.UTF8.GetBytes(one), KvQueries.Get(one));
            await transaction.ReadAsync(_bank.Space, Encoding.UTF8.GetBytes(other), KvQueries.Get(other));
        }

        first.Add(_bank.Put(one, "on call"u8.ToArray()));
        second.Add(_bank.Put(other, "on call"u8.ToArray()));
        TransactionOutcome[] outcomes = await Task.WhenAll(first.CommitAsync(), second.CommitAsync()).Within();

        Assert.InRange(outcomes.Count(outcome => outcome.IsCommitted), 0, 1);
        Assert.All(outcomes.Where(outcome => !outcome.IsCommitted), outcome => Assert.Equal(AbortReason.Conflict, outcome.Reason));
    }

    [Fact]
    public async Task A_node_settles_what_a_dead_client_left_prepared()
    {
        (string from, string to) = await TwoShardsAsync();
        ShardMap map = await _bank.Space.MapAsync();
        var id = new TransactionId(new((ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()), 4711);
        PartAnchor[] parts = [.. ((string[])[from, to]).Select(key => new PartAnchor("bank", map.Find(SpaceKey.OfText(key)).Group, SpaceKey.OfText(key)))];
        var order = new PartOrder(new TransactionPartId(id, new PartNumber(1)), parts[1].Key, [], [KvCommands.Put(to, "half"u8)], [.. parts]);
        await new ClientTransactionCarrier(_client).OrderAsync(parts[1], CommandKind.Prepare, TransactionCodec.Encode(order), Deadline.Long, default);

        // The read waits for the lock to go, which nobody but the nodes takes away.
        Assert.Equal("", await ReadAsync(to));
        TransactionOutcome outcome = await _client.Transactions.AskAsync(new TransactionHandle(id, [.. parts])).Within();
        Assert.Equal(TransactionFate.Aborted, outcome.Fate);
    }

    [Fact]
    public async Task A_transaction_whose_home_is_in_a_deleted_space_keeps_no_lock()
    {
        string kept = "kept";
        ShardMap map = await _bank.Space.MapAsync();
        var id = new TransactionId(new((ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()), 4712);
        PartAnchor[] parts = [new PartAnchor("closed", new GroupId(123_456), SpaceKey.OfText("a")), new PartAnchor("bank", map.Find(SpaceKey.OfText(kept)).Group, SpaceKey.OfText(kept))];
        var order = new PartOrder(new TransactionPartId(id, new PartNumber(1)), parts[1].Key, [], [KvCommands.Put(kept, "half"u8)], [.. parts]);
        await new ClientTransactionCarrier(_client).OrderAsync(parts[1], CommandKind.Prepare, TransactionCodec.Encode(order), Deadline.Long, default);

        Assert.Equal("", await ReadAsync(kept));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Money_is_conserved_while_many_move_it_between_few_accounts_and_leaders_die()
    {
        const int Accounts = 8;
        const int Tellers = 12;
        for (int account = 0; account < Accounts; account++)
        {
            await _bank.AddAsync($"account{account}", 100);
        }

        using var stop = new CancellationTokenSource();
        Task<int>[] tellers = [.. Enumerable.Range(0, Tellers).Select(teller => TransferAsync(new Random(teller), Accounts, stop.Token))];
        Task<int> auditor = AuditAsync(Accounts, Accounts * 100, stop.Token);
        for (int victim = 1; victim <= 3; victim++)
        {
            await _cluster.KillAsync(victim);
            await _cluster.StartAsync(victim);
            await _cluster.LeaderAsync(9);
        }

        await stop.CancelAsync();
        int[] committed = await Task.WhenAll(tellers).Within();
        long sum = 0;
        for (int account = 0; account < Accounts; account++)
        {
            sum += long.Parse(await ReadAsync($"account{account}"), CultureInfo.InvariantCulture);
        }

        Assert.Equal(Accounts * 100, sum);
        Assert.All(committed, count => Assert.True(count > 0));
        Assert.True(await auditor.Within() > 0);
    }

    [Fact]
    public async Task A_snapshot_shows_what_was_committed_by_its_moment_in_all_shards()
    {
        (string one, string other) = await TwoShardsAsync();

        // Otherwise only its leader would keep this shard's past, and the balancer may choose another.
        GroupId shard = (await _bank.Space.MapAsync()).Find(SpaceKey.OfText(one)).Group;
        var anchor = new PartAnchor("", shard, default);
        await new ClientTransactionCarrier(_client).OrderAsync(anchor, CommandKind.TrackWrites, default, Deadline.Long, default);
        TransactionOutcome first = await _client.Transactions.ExecuteAsync([_bank.Put(one, "1"u8.ToArray()), _bank.Put(other, "1"u8.ToArray())]).Within();

        // Nobody has written to the other shards, which must be asked to note the time.
        (LogTime moment, int items) = await _client.ReadSnapshotAsync(async level =>
        {
            Assert.Equal(("1", "1"), (await ReadAsync(one, level), await ReadAsync(other, level)));
            return (level.Moment, (await _bank.RangeAsync("", level: level)).Items.Length);
        }, notBefore: first.Time).Within();
        Assert.Equal(2, items);
        Assert.True(moment >= first.Time);

        // Another leader and later writes change nothing of it.
        var follower = new NodeId((ulong)(await _cluster.LeaderAsync(shard.Value) % 3) + 1);
        await TestCluster.UntilAsync(async () => await Record.ExceptionAsync(() => _client.TransferLeadershipAsync(shard, follower)) is null);
        await _bank.PutAsync(one, "2"u8.ToArray());
        Assert.Equal("1", await ReadAsync(one, ReadLevel.At(moment)));
        await Assert.ThrowsAsync<SnapshotLostException>(() => ReadAsync(one, ReadLevel.At(new LogTime(100))));
    }

    /// <summary>Adds up all accounts again and again, in the middle of the transfers; returns how often.</summary>
    private async Task<int> AuditAsync(int accounts, long expected, CancellationToken stop)
    {
        int audits = 0;
        while (!stop.IsCancellationRequested)
        {
            string[] balances = await _client.ReadSnapshotAsync(level => Task.WhenAll(Enumerable.Range(0, accounts).Select(account => ReadAsync($"account{account}", level))), timeout: Deadline.Long, cancellation: CancellationToken.None);
            Assert.Equal(expected, balances.Sum(balance => long.Parse(balance, CultureInfo.InvariantCulture)));
            audits++;
        }

        return audits;
    }

    private async Task<int> TransferAsync(Random random, int accounts, CancellationToken stop)
    {
        int committed = 0;
        while (!stop.IsCancellationRequested)
        {
            int from = random.Next(accounts);
            int to = (from + random.Next(1, accounts)) % accounts;
            int amount = random.Next(1, 20);
            TransactionOutcome outcome = await _client.Transactions.ExecuteAsync([_bank.Add($"account{from}", -amount, atLeast: 0), _bank.Add($"account{to}", amount)], cancellation: CancellationToken.None);
            committed += outcome.IsCommitted ? 1 : 0;
        }

        return committed;
    }

    /// <summary>Two keys of different shards that nobody has used.</summary>
    private async Task<(string One, string Other)> TwoShardsAsync()
    {
        ShardMap map = await _bank.Space.MapAsync();
        string one = "key";
        string other = Enumerable.Range(0, int.MaxValue).Select(number => $"{one}-{number}").First(key => map.Find(SpaceKey.OfText(key)).Group != map.Find(SpaceKey.OfText(one)).Group);
        return (one, other);
    }

    private async Task<string> ReadAsync(string key, ReadLevel level = default) => Encoding.UTF8.GetString((await _bank.GetAsync(key, level)).Result.Value.GetValueOrDefault().Span);

    private static string TextOf(TransactionOutcome outcome, int command) => Encoding.UTF8.GetString(KvResult.Read(outcome.Results[command].Span)!.Value!.Value.Span);
}
