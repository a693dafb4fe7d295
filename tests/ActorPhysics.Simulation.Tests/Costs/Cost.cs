using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Tests.Trips;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Costs;

/// <summary>Counts of steps. An entry counts once, and the others on each node that takes them.</summary>
internal sealed record Cost(long Entries, long Syncs, long RowsRead, long RowsWritten, long Messages)
{
    /// <summary>What a call of node 0 costs, with the work that it leaves behind.</summary>
    /// <param name="pauses">Moves the call to another place between the nodes' regular messages.</param>
    public static Cost Of(TripWorld world, int pauses, Func<Task> call)
    {
        AwaitRest(world);
        AwaitFollowers(world);
        for (int i = 0; i < pauses; i++)
        {
            world.Settle();
        }

        Cost before = SoFar(world);
        Task task = world.Begin(call);
        world.Stage.Until(() => task.IsCompleted);
        task.GetAwaiter().GetResult();
        AwaitRest(world);

        // Followers would hear of the last commit by a later message.
        long messages = SoFar(world).Messages;
        AwaitFollowers(world);
        Cost after = SoFar(world);
        return new Cost(
            after.Entries - before.Entries,
            after.Syncs - before.Syncs,
            after.RowsRead - before.RowsRead,
            after.RowsWritten - before.RowsWritten,
            messages - before.Messages);
    }

    /// <summary>The least of each count, since heartbeats and sweeps only ever add to one.</summary>
    public static Cost LeastOf(Cost[] runs) => new(
        runs.Min(run => run.Entries),
        runs.Min(run => run.Syncs),
        runs.Min(run => run.RowsRead),
        runs.Min(run => run.RowsWritten),
        runs.Min(run => run.Messages));

    public string Beside(Cost larger) => string.Join(
        " | ",
        $"{Entries}; {larger.Entries}",
        $"{Syncs}; {larger.Syncs}",
        $"{RowsRead}; {larger.RowsRead}",
        $"{RowsWritten}; {larger.RowsWritten}",
        $"{Messages}; {larger.Messages}");

    private static void AwaitRest(TripWorld world)
    {
        for (long entries = -1; entries != SoFar(world).Entries; world.Settle())
        {
            entries = SoFar(world).Entries;
        }
    }

    /// <summary>A query has each replica of its node apply all that is committed. This one finds no row.</summary>
    private static void AwaitFollowers(TripWorld world)
    {
        for (int node = 0; node < TripWorld.Size; node++)
        {
            world.Await(() => world.ClientOf(node).States<Workshop.ToolState>().ListAsync(prefix: "none"), node);
        }

        Assert.All(
            ReplicasOf(world),
            each => Assert.Equal(world.EntriesOf(each.Shard), each.Actor.Progress.Applied.Index.Value));
    }

    private static IEnumerable<(int Shard, ReplicaActor Actor)> ReplicasOf(TripWorld world) =>
        from node in world.Stage.Run.Nodes
        from shard in Enumerable.Range(0, TripWorld.Size)
        select (shard, node.Find(world.GroupOf(shard))!.Actor!);

    private static Cost SoFar(TripWorld world)
    {
        SimulatedCluster cluster = world.Stage.Run.Cluster;
        StateStore[] stores = [.. ReplicasOf(world).Select(each => each.Actor.Machine<EntityMachine>().Tables.Store)];
        return new Cost(
            Enumerable.Range(0, TripWorld.Size).Sum(shard => (long)world.EntriesOf(shard)),
            cluster.Nodes.Sum(node => node.Condition.Syncs),
            stores.Sum(store => store.RowsRead),
            stores.Sum(store => store.Revision),
            cluster.Network.Sent + cluster.Network.Posted);
    }
}
