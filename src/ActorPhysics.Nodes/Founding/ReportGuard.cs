using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Founding;

/// <summary>
/// Keeps a node from registering with the config group of another founding, which would then place and retire replicas on it. Used on the loop.
/// </summary>
internal sealed class ReportGuard(NodeCore node, IReportRoad road) : IReportRoad
{
    private const string OtherFounding = "the reporting node has its data from another founding of the cluster";

    private static readonly TimeSpan AskInterval = TimeSpan.FromSeconds(10);

    private MonotonicTime _nextAsk;

    private GroupId ConfigGroup => node.Options.Config.Group;

    private bool HasShards => node.Replicas.All.Any(group => group.Origin.Charter is not null);

    /// <summary>Why a node does not take an encoded report, or null.</summary>
    public static string? ObjectionTo(NodeCore node, ReadOnlySpan<byte> report)
    {
        if (node.Foundings.Of(node.Options.Config.Group) is not { } own)
        {
            return null;
        }

        if (FoundingStatus.InReport(report) is not { } theirs)
        {
            return ObjectionToEarlierRelease(node, own, report);
        }

        if (theirs.IsSameAs(FoundingStatus.None))
        {
            return null;
        }

        bool missedRecovery = theirs.Incarnation != own.Incarnation && node.Registry.Of(own.Group).Recovery is null;
        if (!own.IsRivalOf(theirs) && !missedRecovery)
        {
            return null;
        }

        node.FoundingWatch.Survey();
        return OtherFounding;
    }

    bool IReportRoad.TrySend(NodeId target, string address, byte[] report, TimeSpan patience, Action<PeerAnswer> answer)
    {
        FoundingStatus? own = node.Foundings.Of(ConfigGroup);
        bool isReadingJournal = own is null && node.Replicas.Find(ConfigGroup) is { Actor: null, StoppedBecause: null };
        if (own is { IsStopped: true } || (isReadingJournal && HasShards))
        {
            return false;
        }

        return road.TrySend(target, address, (own ?? FoundingStatus.None).AddToReport(report), patience, reply =>
        {
            if (reply.IsDone)
            {
                LearnFoundingFrom(target);
            }
            else if (reply.Outcome == ResponseOutcome.Refused)
            {
                node.FoundingWatch.Survey();
            }

            answer(reply);
        });
    }

    void IReportRoad.Trouble(string detail) => road.Trouble(detail);

    /// <summary>Such a founder does not say what data it has, so it registers only after the leader has admitted its replica.</summary>
    private static string? ObjectionToEarlierRelease(NodeCore node, FoundingStatus own, ReadOnlySpan<byte> report)
    {
        if (node.Replicas.Find(own.Group)?.Leading is null || !NodeReportCodec.TryDecode(report, out var decoded, out _))
        {
            return null;
        }

        return own.AbsentFounders.Contains(decoded.Node) ? "the reporting founder's replica has not joined the config group yet" : null;
    }

    /// <summary>A node with shards and without a replica of the config group belongs to the founding that took its report.</summary>
    private void LearnFoundingFrom(NodeId leader)
    {
        if (node.Loop.Now < _nextAsk || !LacksFounding() || !HasShards)
        {
            return;
        }

        _nextAsk = node.Loop.Now + AskInterval;
        node.Requests.Ask(leader, ConfigGroup, RequestKind.Status, default, AskInterval, reply =>
        {
            if (reply.IsDone && NodeStatus.TryRead(reply.Result.Span, out NodeStatus? status) && LacksFounding())
            {
                node.Foundings.Note(status.Foundings.Where(theirs => !theirs.IsStopped).Select(theirs => theirs with { Node = node.Id }));
            }
        });
    }

    private bool LacksFounding() => node.Foundings.Of(ConfigGroup) is null && node.Replicas.Find(ConfigGroup) is not { RetiredBecause: null };
}
