using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Plans;

namespace ActorPhysics.Simulation.Processes;

/// <summary>The settings of simulated nodes: the shipped defaults, with what a plan changes.</summary>
internal static class SimulatedSettings
{
    private static readonly NodeOptions Defaults = NodeOptions.Default();

    public static HostPort AddressOf(NodeId node) => new($"n{node.Value}", 1);

    public static NodeId NodeAt(string host) => new(ulong.Parse(host.AsSpan(1), provider: null));

    /// <summary>Of a node without groups or spaces.</summary>
    /// <param name="listed">The nodes that the settings name.</param>
    public static NodeOptions Of(SimulationPlan plan, NodeId self, IEnumerable<NodeId> listed)
    {
        LineOptions line = plan.Options;
        return Defaults with
        {
            Cluster = Defaults.Cluster with
            {
                Nodes = [.. listed.Select(node =>
                    new ClusterNodeSettings { Id = node, Name = $"n{node.Value}", Address = AddressOf(node) })],

                // Faults begin before the first election, and may take a founder away for good.
                NeedsAllFounders = false,
            },
            Node = Defaults.Node with { Id = self, JudgesFitness = false },
            Groups = [],
            Protocol = Defaults.Protocol with
            {
                HeartbeatInterval = line.HeartbeatInterval,
                ElectionTimeout = new ElectionTimeoutSettings { Min = line.ElectionTimeoutMinimum, Max = line.ElectionTimeoutMaximum },
                Lease = new LeaseSettings { Enabled = line.LeaseReads, Duration = line.LeaseDuration, MaxClockDrift = line.ClockDrift },
                Quiescence = Defaults.Protocol.Quiescence with { Enabled = false },
                MaxBatchBytes = plan.MaximumIntakeBatchBytes,
            },
            Effects = Defaults.Effects with { MaxInFlight = 4, MinBackoff = TimeSpan.FromMilliseconds(20), MaxBackoff = TimeSpan.FromMilliseconds(500), MaxAttempts = int.MaxValue },
            Limits = plan.LogCacheBytes == 0 ? Defaults.Limits : Defaults.Limits with { LogCacheBytes = plan.LogCacheBytes },

            // The monitors name a difference between replicas where it arises; a halt would hide it.
            ResultCheck = new ResultCheckOptions { Mode = ResultCheckMode.Off },
            Metrics = Defaults.Metrics with { Enabled = false },
        };
    }

    public static GroupSettings Group(GroupId id, string name, string machine, IEnumerable<NodeId> members) =>
        Defaults.Groups[0] with { Id = id, Name = name, Machine = machine, Members = [.. members] };
}
