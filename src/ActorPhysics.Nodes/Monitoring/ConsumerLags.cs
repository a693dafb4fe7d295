using ActorPhysics.Core;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.StateMachines.Streams;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>Reads the slowest named consumers of the shards that a node leads. Used on the loop; it wakes no group.</summary>
internal static class ConsumerLags
{
    private const int ConsumersPerRead = 2000;

    public static List<ConsumerLag> Read(NodeCore node)
    {
        HostedGroup[] shards = [.. node.Replicas.All.Where(group => group.Leading is { IsStopped: false, IsStateBroken: false, KeepsState: true, Engine.State.Machine: StreamMachine })];
        List<ConsumerLag> lags = [];
        foreach (HostedGroup shard in shards)
        {
            try
            {
                lags.AddRange(shard.Actor!.Machine<StreamMachine>().SlowestConsumers.Read(shard.Origin.Space ?? shard.Name, Math.Max(1, ConsumersPerRead / shards.Length)));
            }
            catch (InvariantViolationException damage)
            {
                shard.Actor!.Break(damage);
            }
        }

        return lags;
    }
}
