using System.Text;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;
using Akka.Actor;

namespace ActorPhysics.Akka.Tests;

/// <summary>Transactions over the groups of a space that live in actor systems.</summary>
[Trait("Seed", "5.5")]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class TransactionSpecs
{
    private const string Settings = SpaceSpecs.Settings + "\nactorphysics.transactions.in-doubt-after = 200 ms";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task Money_moves_between_two_sharded_groups_whole_or_not_at_all()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, Settings);
        (SpaceKey Key, GroupId Group)[] accounts = await AccountsAsync(cluster[1]);
        (SpaceKey from, SpaceKey to) = (accounts[0].Key, accounts[1].Key);
        TransactionClient transactions = ActorPhysics.Get(cluster[2]).Transactions;

        Transaction transfer = transactions.Begin();
        string before = ValueOf(await transfer.ReadAsync("orders", Bytes(from), KvQueries.Get(Text(from))));
        transfer.Add(Add(from, -30, atLeast: 0));
        transfer.Add(Add(to, 30));
        TransactionOutcome moved = await transfer.CommitAsync(Patience);
        TransactionOutcome refused = await transactions.ExecuteAsync([Add(from, -80, atLeast: 0), Add(to, 80)], Patience);

        Assert.Equal("100", before);
        Assert.True(moved.IsCommitted, $"{moved.Reason} {moved.Detail}");
        Assert.Equal(2, moved.Handle.Parts.Select(part => part.Group).Distinct().Count());
        Assert.Equal((TransactionFate.Aborted, AbortReason.Precondition), (refused.Fate, refused.Reason));
        Assert.Equal(("70", "130"), (await ReadAsync(cluster[3], from), await ReadAsync(cluster[3], to)));
    }

    [Theory]
    [InlineData(1, "100", "100")]
    [InlineData(2, "70", "130")]
    public async Task Nodes_finish_the_transaction_of_a_coordinator_that_died(int prepared, string from, string to)
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, Settings);
        (SpaceKey Key, GroupId Group)[] accounts = await AccountsAsync(cluster[1]);
        int coordinator = cluster.Running.First(node => node != 1);
        PartAnchor[] parts = [.. accounts.Select(account => new PartAnchor("orders", account.Group, account.Key))];
        using var deadline = new CancellationTokenSource(Patience * 3);
        while (!await TryPrepareAsync(cluster[coordinator], parts, prepared))
        {
            Assert.Equal(("100", "100"), await BalancesAsync());
            Assert.False(deadline.IsCancellationRequested, "The nodes aborted every transaction before it was prepared.");
        }

        await cluster.KillAsync(coordinator);

        Assert.Equal((from, to), await BalancesAsync());

        // The reads wait for the locks to go, which nobody but the nodes takes away.
        async Task<(string, string)> BalancesAsync() => (await ReadAsync(cluster[1], parts[0].Key), await ReadAsync(cluster[1], parts[1].Key));
    }

    /// <summary>Prepares the first parts of a new transfer. False if that took longer than <c>in-doubt-after</c>, and the nodes aborted it.</summary>
    private static async Task<bool> TryPrepareAsync(ActorSystem coordinator, PartAnchor[] parts, int count)
    {
        var id = new TransactionId(new LogTime((ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()), 4711);
        TransactionAnswer[] votes = await Task.WhenAll(Enumerable.Range(0, count).Select(async part =>
        {
            var order = new PartOrder(
                new TransactionPartId(id, new PartNumber((uint)part)), parts[part].Key, [], [KvCommands.Add(Text(parts[part].Key), part == 0 ? -30 : 30, atLeast: null)], [.. parts]);
            IActorRef group = await ActorPhysics.Get(coordinator).GroupAsync(parts[part].Group);
            OperationReply reply = await group.Ask<OperationReply>(new GroupOrder(CommandKind.Prepare, TransactionCodec.Encode(order), Patience), Patience * 2);
            Assert.True(reply.IsDone, $"{reply.Outcome} {reply.Detail}");
            Assert.True(TransactionAnswer.TryDecode(reply.Result.Span, out TransactionAnswer? vote));
            return vote;
        }));

        // An order that is sent again after a change of leader may find its part committed.
        Assert.All(votes, vote => Assert.True(vote is { State: PartState.Prepared or PartState.Committed } or { State: PartState.Aborted, Reason: AbortReason.Wounded }));
        return votes.All(vote => vote.State != PartState.Aborted);
    }

    /// <summary>Two accounts of 100 that lie in different groups.</summary>
    private static async Task<(SpaceKey Key, GroupId Group)[]> AccountsAsync(ActorSystem system)
    {
        IActorRef space = await ActorPhysics.Get(system).SpaceAsync("orders");
        var accounts = new SortedDictionary<GroupId, SpaceKey>();
        for (int number = 0; accounts.Count < 2; number++)
        {
            string name = $"account-{number}";
            OperationReply reply = await space.Ask<OperationReply>(
                new SpaceOperation("orders", SpaceKey.OfText(name), new StrongWrite(KvCommands.Add(name, 100, atLeast: null), Patience)), Patience * 2);
            Assert.True(reply.IsDone, $"{reply.Outcome} {reply.Detail}");
            accounts.TryAdd(reply.Coordinate.Group, SpaceKey.OfText(name));
        }

        return [.. accounts.Select(account => (account.Value, account.Key))];
    }

    private static async Task<string> ReadAsync(ActorSystem system, SpaceKey key)
    {
        IActorRef space = await ActorPhysics.Get(system).SpaceAsync("orders");
        OperationReply reply = await space.Ask<OperationReply>(new SpaceOperation("orders", key, new GroupRead(KvQueries.Get(Text(key)), Patience)), Patience * 2);
        Assert.Equal(ResponseOutcome.Ok, reply.Outcome);
        return ValueOf(reply.Result);
    }

    private static TransactionStep Add(SpaceKey key, long amount, long? atLeast = null) => TransactionStep.Do("orders", Bytes(key), KvCommands.Add(Text(key), amount, atLeast));

    private static string ValueOf(ReadOnlyMemory<byte> answer) => Encoding.UTF8.GetString(KvResult.Read(answer.Span)!.Value!.Value.Span);

    private static string Text(SpaceKey key) => Encoding.UTF8.GetString(key.Bytes);

    private static byte[] Bytes(SpaceKey key) => key.Bytes.ToArray();
}
