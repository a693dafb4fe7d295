using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Nodes.Replicas.ControlPlane;

/// <summary>What a node says to a report that another one sends it.</summary>
internal static class ReportDesk
{
    /// <summary>The answer of the config actor beside this node's replica; null when it does not lead, or there is none.</summary>
    /// <param name="reports">The config actor.</param>
    /// <param name="report">What came.</param>
    /// <param name="knownNodes">By which list of nodes the reporter goes: it is told the present one unless that is it.</param>
    public static ReportAnswer? Take(INodeReportSink? reports, HostingReport report, ulong knownNodes)
    {
        ReportReception reception = reports?.Take(report) ?? ReportReception.NotLeader;
        if (reception == ReportReception.NotLeader)
        {
            return null;
        }

        ulong digest = ReportAnswer.DigestOf(reports!.Nodes);
        return new ReportAnswer(reception == ReportReception.SendEverything, knownNodes == digest ? [] : reports.Nodes, digest)
        {
            Shards = report.WantsShards && reports is ConfigActor leader ? [.. leader.ShardsOn(report.Node)] : [],
        };
    }

    /// <summary>Who leads the config group: its own replica here knows best, else whoever took this node's last report.</summary>
    public static LeaderHint LeaderKnownTo(ReplicaActor? config, NodeReporter? reporter) =>
        config is not null && config.LeaderNode != default ? new LeaderHint(config.LeaderNode, config.Epoch) : new LeaderHint(reporter?.Leader ?? default, default);
}
