using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class UndecodableCommandTests
{
    private static readonly (string Word, string Reason)[] Undecodable = [("garbled", "a bug in the codec"), ("unknown", "not a known word")];

    [Fact]
    public async Task Bad_commands_and_queries_are_refused_with_the_reason_and_never_logged()
    {
        // Without digests the log holds nothing but the commands.
        await using TestCluster cluster = await new TestCluster(nodes: 1, $"{WordList.Group}, result-check.mode = off", _ => WordList.Register(isBuggy: false)).StartAsync();
        var words = WordList.Of(await cluster.ConnectAsync());
        Reply<string> first = await words.ApplyAsync("a");

        foreach ((string word, string reason) in Undecodable)
        {
            await AssertRefusedAsync(words.ApplyAsync(word), reason);
            await AssertRefusedAsync(words.QueryAsync(word), reason);
        }

        await AssertRefusedAsync(words.QueryAsync("missing"), "no such word");
        await AssertRefusedAsync(words.QueryAsync("huge"), "too large an answer");

        // More refusals than the session's window has room for.
        for (int i = 0; i <= Protocol.Sessions.SessionLimits.Default.WindowCommands; i++)
        {
            await AssertRefusedAsync(words.ApplyAsync("null"), "The command is null");
        }

        Reply<string> next = await words.ApplyAsync("b");
        Assert.Equal(("a;b;", first.Coordinate.Index.Next), (next.Result, next.Coordinate.Index));
    }

    [Fact]
    public async Task A_space_refuses_payloads_whose_key_cannot_be_found_and_aborts_their_transactions()
    {
        const string Settings = """
            groups = [ { id = 1, name = words, machine = words, members = [1] }, { id = 2, name = config, machine = config, members = [1] } ]
            config.group = 2
            spaces = [ { name = words, machine = words, shards = 1, replicas = 1 } ]
            """;
        await using TestCluster cluster = await new TestCluster(nodes: 1, Settings, _ => WordList.Register(isBuggy: false)).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var space = new MachineSpaceClient<string, string, string, string>(client, "words", _ => new SpaceKey([1]), _ => new SpaceKey([1]), WordList.Codecs(isBuggy: false));
        await TestCluster.UntilAsync(async () => await Record.ExceptionAsync(() => space.QueryAsync("all").AsTask()) is null);
        TransactionStep elsewhere = TransactionStep.Do(TestCluster.FirstGroup, "x"u8.ToArray());

        foreach ((string word, string reason) in Undecodable.Append(("keyless", "no key in it")))
        {
            await AssertRefusedAsync(space.ApplyAsync(word), reason);
            await AssertRefusedAsync(space.QueryAsync(word), reason);
            await AssertAbortedAsync(reason, space.Do("x"), space.Do(word));
            await AssertAbortedAsync(reason, elsewhere, space.Do(word));
            await AssertAbortedAsync(reason, space.Do("x"), Expect(word));
        }

        await AssertAbortedAsync(nameof(KeyNotFoundException), elsewhere, Expect("missing"));
        Assert.Equal("a;", (await space.ApplyAsync("a")).Result);
        Assert.Equal("keyless;", (await WordList.Of(client).ApplyAsync("keyless")).Result);

        static TransactionStep Expect(string query) => TransactionStep.Expect(TestCluster.FirstGroup, Encoding.UTF8.GetBytes(query), []);

        async Task AssertAbortedAsync(string reason, params TransactionStep[] steps)
        {
            TransactionOutcome outcome = await client.Transactions.ExecuteAsync(steps);
            Assert.Equal((TransactionFate.Aborted, AbortReason.Refused), (outcome.Fate, outcome.Reason));
            Assert.Contains(reason, outcome.Detail, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replica_that_cannot_decode_a_logged_command_halts_until_it_is_upgraded(bool inTransaction)
    {
        int outdated = 3;
        await using var cluster = new TestCluster(nodes: 3, WordList.Group, node => WordList.Register(isBuggy: node == outdated));
        await cluster.StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await WordList.Of(client).ApplyAsync("a");
        await cluster.StopAsync(3);
        await (inTransaction
            ? (Task)client.Transactions.ExecuteAsync([TransactionStep.Do(new GroupId(1), "novel"u8.ToArray())])
            : WordList.Of(client).ApplyAsync("novel").AsTask());

        await cluster.StartAsync(3);

        await TestCluster.UntilAsync(async () => (await cluster.ReplicaAsync(3)).Role == ReplicaRole.Stopped);
        Assert.Matches("EntryDecodable.*not a known word", (await cluster.ReplicaAsync(3)).StoppedBecause);
        outdated = 0;
        await cluster.StopAsync(3);
        await cluster.StartAsync(3);
        Assert.Equal("a;novel;b;", (await WordList.Of(client).ApplyAsync("b")).Result);
        IReadOnlyList<byte[]> states = await cluster.SettledStatesAsync();
        Assert.All(states, state => Assert.Equal(states[0], state));
    }

    private static async Task AssertRefusedAsync(ValueTask<Reply<string>> request, string reason)
    {
        RequestRefusedException refusal = await Assert.ThrowsAsync<RequestRefusedException>(request.AsTask);
        Assert.Equal(ResponseOutcome.Refused, refusal.Outcome);
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }
}
