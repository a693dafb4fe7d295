using System.Collections.Concurrent;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class AkkaLoopsTests
{
    [Fact]
    public async Task Each_loop_applies_commands_on_a_thread_of_its_own_that_ends_with_the_node()
    {
        var threads = new ConcurrentDictionary<int, Thread>();
        string groups = string.Join(',', Enumerable.Range(3, 3).Select(id => $"{{ id = {id}, name = g{id}, machine = threads, members = [1] }}"));
        await using HostCluster cluster = await new HostCluster(Host.Akka, nodes: 1, $"node.loops = 3, groups = [{{ id = 2, name = config, machine = config, members = [1] }}, {groups}]")
        {
            Machines = (_, machines) => machines.Add("threads", () => new ThreadRecorder(threads)),
        }.StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();

        await Task.WhenAll(Enumerable.Range(3, 3).Select(id => client.WriteAsync(new GroupId((ulong)id), Encoding.UTF8.GetBytes($"{id}")).AsTask()));

        Assert.Equal(["node/loop1", "node/loop2", "node/loop3"], Enumerable.Range(3, 3).Select(id => threads[id].Name).Order());
        await cluster.StopAsync(1);
        Assert.DoesNotContain(threads.Values, thread => thread.IsAlive);
    }

    [Theory]
    [InlineData(Host.AkkaSql)]
    [InlineData(Host.Akka)]
    public async Task Every_write_counts_once_through_a_split_a_backup_and_restarts_with_other_numbers_of_loops(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: "snapshots.every-entries = 64")
        {
            Overrides = node => $"actorphysics.node.loops = {4 - node}",
        }.StartAsync();
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync("spaces", "create", "counts", "--shards", "3");
        var counts = new KvSpaceClient(cluster.SystemOf(1).GetActorPhysics().Client, "counts");
        using var stop = new CancellationTokenSource();
        Task<int[]> load = Task.WhenAll(Enumerable.Range(0, 8).Select(CountAsync));

        await cluster.SucceedsAsync("split", "counts", "--into", "4");
        await cluster.SucceedsAsync("backup", Path.Combine(cluster.Folder, "counts.backup"));
        cluster.Overrides = node => $"actorphysics.node.loops = {node - 1}";
        await cluster.KillAsync(3);
        await cluster.StartAsync(3);
        await cluster.StopAsync(2);
        await cluster.StartAsync(2);
        await stop.CancelAsync();
        int[] acknowledged = await load;
        await cluster.KillAsync(1);

        var survivors = new KvSpaceClient(await cluster.ConnectAsync(2, 3), "counts");
        foreach ((int key, int count) in acknowledged.Index())
        {
            Assert.Equal($"{count}", Encoding.UTF8.GetString((await survivors.GetAsync($"{key}", cancellation: CancellationToken.None)).Result.Value!.Value.Span));
        }

        async Task<int> CountAsync(int key)
        {
            int count = 0;
            for (; !stop.IsCancellationRequested; count++)
            {
                await counts.AddAsync($"{key}", 1, timeout: CommandLine.Patience, cancellation: CancellationToken.None);
            }

            return count;
        }
    }

    private sealed class ThreadRecorder(ConcurrentDictionary<int, Thread> threads) : StateMachine<int, int, string, int>
    {
        public override int Apply(in ApplyContext context, int command)
        {
            threads.TryAdd(command, Thread.CurrentThread);
            return command;
        }

        public override int Query(string query) => 0;

        public override IStateCapture Capture() => StateCapture.JsonNow(0);

        public override void Restore(Stream snapshot) => StateCapture.ReadJson<int>(snapshot);
    }
}
