using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Tests;

/// <summary>The size limits of docs/reference/limits.md, at and past each limit, against a node with default limits and a capped heap.</summary>
public sealed class LimitTests(CappedNode node) : IClassFixture<CappedNode>
{
    private const int MiB = 1024 * 1024;

    private readonly KvClient _kv = new(node.Client, new GroupId(1));

    [Fact]
    public async Task The_largest_key_and_value_can_be_stored_compared_and_read()
    {
        string key = new('é', 512);
        byte[] zeros = new byte[MiB];
        byte[] ones = [.. Enumerable.Repeat((byte)1, MiB)];

        Assert.Equal(KvOutcome.Stored, (await _kv.PutAsync(key, zeros)).Result.Outcome);
        Assert.Equal(KvOutcome.Stored, (await _kv.CompareAndSetAsync(key, zeros, ones)).Result.Outcome);
        await Assert.ThrowsAsync<ArgumentException>(async () => await _kv.PutAsync(key + "x", zeros));
        await Assert.ThrowsAsync<ArgumentException>(async () => await _kv.PutAsync(key, new byte[MiB + 1]));
        Assert.Equal(ones, (await _kv.GetAsync(key)).Result.Value?.ToArray());
    }

    [Fact]
    public async Task The_largest_register_value_can_be_stored_and_compared()
    {
        var register = new RegisterClient(node.Client, new GroupId(2));
        byte[] ones = [.. Enumerable.Repeat((byte)1, MiB)];

        await register.WriteAsync(new byte[MiB]);
        await register.CompareAndSetAsync(new byte[MiB], ones);
        await Assert.ThrowsAsync<ArgumentException>(async () => await register.WriteAsync(new byte[MiB + 1]));

        Assert.Equal(ones, (await register.ReadAsync()).Result.Value?.ToArray());
    }

    [Fact]
    public async Task Oversized_commands_are_refused_and_the_node_keeps_serving()
    {
        const int Limit = 2112 * 1024;
        const int HeaderBytes = 128;

        // Together these are larger than the node's heap.
        byte[] oversized = new byte[8 * MiB];
        foreach (int bytes in Enumerable.Repeat(oversized.Length, 33).Append(Limit))
        {
            var refusal = await Assert.ThrowsAsync<RequestRefusedException>(async () => await node.Client.WriteAsync(_kv.Group, oversized.AsMemory(0, bytes)));
            Assert.Equal(ResponseOutcome.TooLarge, refusal.Outcome);
        }

        Assert.Equal(KvOutcome.Mismatch, (await _kv.CompareAndSetAsync("absent", new byte[Limit - HeaderBytes], default)).Result.Outcome);
    }

    [Fact]
    public async Task A_transaction_holds_two_of_the_largest_values_per_group()
    {
        TransactionStep[] steps = [.. "abc".Select(name => TransactionStep.Do(_kv.Group, KvCommands.Put($"large/{name}", new byte[MiB])))];

        TransactionOutcome two = await node.Client.Transactions.ExecuteAsync(steps[..2]);
        var three = await Assert.ThrowsAsync<RequestRefusedException>(() => node.Client.Transactions.ExecuteAsync(steps));

        Assert.Equal((TransactionFate.Committed, ResponseOutcome.TooLarge), (two.Fate, three.Outcome));
        Assert.Contains("2162688", three.Message, StringComparison.Ordinal);
        Assert.Equal(KvOutcome.NotFound, (await _kv.GetAsync("large/c")).Result.Outcome);
    }

    [Fact]
    public async Task A_page_has_at_most_10000_items()
    {
        await node.Client.Transactions.ExecuteAsync([.. Enumerable.Range(0, 10_001).Select(number => TransactionStep.Do(_kv.Group, KvCommands.Put($"item/{number}", [])))]);

        KvResult page = (await _kv.RangeAsync(prefix: "item/", limit: 10_001)).Result;

        Assert.Equal((10_000, true), (page.Items.Length, page.More));
    }

    [Fact]
    public void Half_a_surrogate_pair_is_no_key_or_bound()
    {
        Assert.Throws<ArgumentException>(() => KvCommands.Put("a\ud83d", []));
        Assert.Throws<ArgumentException>(() => KvQueries.Get("\ude00a"));
        Assert.Throws<ArgumentException>(() => KvQueries.Range(prefix: "a\ud83d"));
    }

    [Theory]
    [InlineData("64 MiB", 2112)]
    [InlineData("4 MiB", 1984)]
    [InlineData("2176 KiB", 1024)]
    public void The_default_command_limit_fits_the_journal_segments(string segment, int limitKiB) =>
        Assert.Equal(limitKiB * 1024, NodeOptions.FromText($"actorphysics.journal.segment-bytes = {segment}").Limits.MaxCommandBytes);
}

/// <summary>One node process with a heap of 256 MiB, a kv group and a register group.</summary>
public sealed class CappedNode : IAsyncLifetime
{
    private readonly NodeProcesses _files = new(count: 1, "groups = [ { id = 1, name = kv }, { id = 2, name = register, machine = register } ]");
    private CliProcess _process = null!;

    public ActorPhysicsClient Client { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        _process = CliProcess.StartWithEnv("DOTNET_GCHeapHardLimit=0x10000000", "node", "--config", _files.ConfigOf(1), "--until-input-ends");
        await _process.SaysAsync("serves at");

        // A retry on a busy machine would turn a refusal into an unknown outcome.
        Client = await ActorPhysicsClient.ConnectAsync(
            new ClientOptions { Nodes = _files.Addresses, RequestTimeout = Cli.Patience, AttemptTimeout = Cli.Patience, ConnectTimeout = Cli.Patience });
    }

    public async Task DisposeAsync()
    {
        await Client.DisposeAsync();
        await _process.DisposeAsync();
        await _files.DisposeAsync();
    }
}
