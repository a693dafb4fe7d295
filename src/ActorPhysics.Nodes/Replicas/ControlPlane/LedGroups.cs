using System.Collections.Immutable;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Nodes.Replicas.ControlPlane;

/// <summary>A replica that lives on the node and takes part.</summary>
/// <param name="Commands">How many it has applied in this run of the node.</param>
internal readonly record struct ReportedReplica(ReplicaActor Actor, long Commands);

/// <summary>
/// What is to be told of the groups that this node leads: everything once to whoever leads the config group, then what changed since it was told. How
/// much a group holds and costs is told again when it has changed a good deal. On the loop.
/// </summary>
internal sealed class LedGroups(Func<IEnumerable<ReportedReplica>> replicas)
{
    private readonly SortedDictionary<GroupId, GroupReport> _told = [];
    private readonly HashSet<ReplicaOnNode> _toldHosted = [];
    private readonly Dictionary<GroupId, CommandRate> _rates = [];
    private NodeId _toldTo;

    /// <summary>What one report holds.</summary>
    internal sealed record Picture(bool IsWhole, ImmutableArray<GroupReport> Led, ImmutableArray<ReplicaOnNode> Hosted);

    /// <param name="toldTo">Whose report it will be.</param>
    public Picture Take(NodeId toldTo, MonotonicTime time)
    {
        bool isWhole = toldTo != _toldTo;
        ImmutableArray<GroupReport>.Builder led = ImmutableArray.CreateBuilder<GroupReport>();
        ImmutableArray<ReplicaOnNode>.Builder hosted = ImmutableArray.CreateBuilder<ReplicaOnNode>();
        foreach (ReportedReplica replica in replicas())
        {
            // A replica that was still starting is missing from the whole report, and its group may be gone by now.
            if (isWhole || !_toldHosted.Contains(Hosted(replica.Actor)))
            {
                hosted.Add(Hosted(replica.Actor));
            }

            // Followers are sampled too: a new leader must not report all that it applied as a follower as its load.
            GroupId group = replica.Actor.Group;
            _rates[group] = _rates.GetValueOrDefault(group, new CommandRate(replica.Commands, time)).Sample(replica.Commands, time);
            if (replica.Actor.Role != LineRole.Leader)
            {
                continue;
            }

            GroupReport now = ReportOf(replica);
            if (isWhole || !_told.TryGetValue(group, out GroupReport? before) || IsNews(before, now))
            {
                led.Add(now);
            }
        }

        return new Picture(isWhole, led.ToImmutable(), hosted.ToImmutable());
    }

    /// <summary>The picture arrived.</summary>
    /// <param name="sendEverything">Whether the receiver lacks more.</param>
    public void WasTold(Picture picture, NodeId receiver, bool sendEverything)
    {
        if (picture.IsWhole)
        {
            _told.Clear();
            _toldHosted.Clear();
        }

        _toldHosted.UnionWith(picture.Hosted);
        foreach (GroupReport report in picture.Led)
        {
            _told[report.Group] = report;
        }

        _toldTo = sendEverything ? default : receiver;
    }

    /// <summary>The picture may have arrived, or may yet. Its groups are told again, even if they are back at what was told before.</summary>
    public void MayHaveBeenTold(Picture picture)
    {
        foreach (GroupReport report in picture.Led)
        {
            _told.Remove(report.Group);
        }
    }

    private static bool IsNews(GroupReport before, GroupReport now) =>
        before.Epoch != now.Epoch
        || !ReferenceEquals(before.Configuration, now.Configuration)
        || before.IsCommitted != now.IsCommitted
        || before.Keys != now.Keys
        || HasMoved(before.Size.Bytes, now.Size.Bytes)
        || HasMoved(before.StateSize.Bytes, now.StateSize.Bytes)
        || HasMoved(before.DataBytes, now.DataBytes)
        || HasMoved(before.Load, now.Load);

    // By a quarter, and by something that is worth a word.
    private static bool HasMoved(long before, long now) => Math.Abs(now - before) > 16 + (before / 4);

    private static ReplicaOnNode Hosted(ReplicaActor replica) => new(replica.Group, replica.Configurations.Newest.Incarnation, replica.Replica);

    private static KeysReport? KeysOf(ReplicaActor replica) => replica.Ownership is not { } keys
        ? null
        : new KeysReport(keys.Since, keys.Owned, keys.Outgoing?.Id ?? default, keys.Incoming?.Id ?? default, replica.DividesByKeys)
        {
            CopiesAhead = replica.Engine.State.Rows is not null,
            IsInTransit = replica is { IsStopped: false, IsHalted: false } && replica.ReadState(static state => state.Rows is { IsInTransit: true }),
        };

    private static long BacklogBytesOf(ReplicaActor replica)
    {
        try
        {
            return replica is { IsStopped: false, IsHalted: false } ? replica.Engine.State.Queues.StoredBytes : 0;
        }
        catch (InvariantViolationException storeFailed)
        {
            replica.Break(storeFailed);
            return 0;
        }
    }

    private GroupReport ReportOf(in ReportedReplica replica)
    {
        ReplicaActor actor = replica.Actor;
        return new GroupReport(
            actor.Epoch,
            actor.Configurations.Newest,
            actor.Engine.Stepper.IsConfigurationFinal,
            KeysOf(actor),
            new ByteSize(actor.Status.SizeBytes),
            (int)Math.Clamp(_rates[actor.Group].PerSecond, 1, int.MaxValue))
        {
            StateSize = new ByteSize(actor.IsStopped ? 0 : Math.Max(0, actor.Engine.StateBytes)),
            BacklogSize = new ByteSize(BacklogBytesOf(actor)),
        };
    }
}
