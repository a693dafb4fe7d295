using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Hosts.Tests.Deployments;

[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class FullStopTests
{
    [Theory]
    [BothHosts]
    public async Task Shards_of_an_older_release_rise_without_a_call_although_a_member_stays_down(Host host)
    {
        int version = EntityVersions.Release05;
        await using HostCluster cluster =
            await new HostCluster(host) { Machines = (_, machines) => Register(machines) }.StartAsync();
        await UntilShardsHaveAsync(version);
        for (int node = 1; node <= 3; node++)
        {
            await cluster.KillAsync(node);
        }

        version = EntityVersions.Release07;
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));

        await UntilShardsHaveAsync(version);
        Assert.Equal(1, await cluster.EntitiesOf(1).Get<Clicker>("a").AskAsync(new Click()));

        Task UntilShardsHaveAsync(int wanted) => HostCluster.UntilAsync(async () =>
            (await cluster.StatusAsync(1)).Groups.Where(group => group.SupportedMachineVersion == wanted)
                .Select(group => group.MachineVersion).Distinct().SequenceEqual([wanted]));

        void Register(StateMachineRegistry machines)
        {
            machines.AddEntity<Clicker>("clicker");
            Assert.True(machines.TryGet(EntityEnvelope.Name, out StateMachineDefinition? current));
            if (version != current.Version)
            {
                machines.Add(StateMachineDefinition.OnStore(EntityEnvelope.Name, version, current.CreateOnStore!));
            }
        }
    }

    internal sealed record Click : IRequest<int>;

    internal sealed class ClickerState
    {
        public int Clicks { get; set; }
    }

    internal sealed class Clicker : Entity<ClickerState>
    {
        public int Handle(Click _) => ++State.Clicks;
    }
}
