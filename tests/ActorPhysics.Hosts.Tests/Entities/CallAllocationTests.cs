using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>What a whole process allocates for a lone call. The bounds are for a debug build, whose async methods are objects too.</summary>
[Collection(nameof(Alone))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class CallAllocationTests
{
    [Fact]
    public async Task Calls_stay_within_their_allocations()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Nodes = 1,
            Machines = (_, machines) => machines.AddEntity<Order>("order"),
            Config = """
                actorphysics {
                  groups = [ { id = 1, name = config, machine = config, members = [1] } ]
                  config.group = 1
                  node.loops = 1
                  persistence.journal = "actorphysics.wal"
                  spaces = [ { name = entities, machine = entities, storage = disk, shards = 1, replicas = 1 } ]
                }
                """,
        });
        EntityClient entities = cluster[1].GetActorPhysics().Entities.WithTimeout(TimeSpan.FromMinutes(2));

        // A new shard begins with the first version of its machine, which logs a whole state in place of a patch.
        await HostCluster.UntilAsync(async () => (await cluster[1].GetActorPhysics().GetStatusAsync()).Groups.Any(group =>
            group.Name.StartsWith("entities", StringComparison.Ordinal)
            && group.MachineVersion > 1
            && group.MachineVersion == group.SupportedMachineVersion));

        long read = await LeastKiBAsync(entities.Get<Order>("small"), new Count(Lines: 1, By: 0));
        long change = await LeastKiBAsync(entities.Get<Order>("small"), new Count(Lines: 1, By: 1));
        long largeChange = await LeastKiBAsync(entities.Get<Order>("large"), new Count(Lines: 500, By: 1));

        Assert.InRange(read, 1, 13);
        Assert.InRange(change, 1, 19);
        Assert.InRange(largeChange, 1, 150);
    }

    /// <summary>Background work only adds to a count, so the least one is the call's own.</summary>
    private static async Task<long> LeastKiBAsync(EntityRef order, Count request)
    {
        long least = long.MaxValue;
        for (int i = 0; i < 30; i++)
        {
            // A call may still allocate after its reply, so two are counted together.
            long before = GC.GetTotalAllocatedBytes(precise: true);
            await order.AskAsync(request);
            await order.AskAsync(request);
            least = Math.Min(least, (GC.GetTotalAllocatedBytes(precise: true) - before) / 2);
        }

        return least / 1024;
    }

    private sealed record Count(int Lines, int By) : IRequest<int>;

    private sealed record Line(int Number, string Text);

    private sealed class OrderState
    {
        public int Changes { get; set; }
        public List<Line> Lines { get; set; } = [];
    }

    private sealed class Order : Entity<OrderState>
    {
        public int Handle(Count count)
        {
            while (State.Lines.Count < count.Lines)
            {
                State.Lines.Add(new Line(State.Lines.Count, new string('x', 75)));
            }

            return State.Changes += count.By;
        }
    }
}
