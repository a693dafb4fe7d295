using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Founding;

/// <summary>
/// Knows from which foundings this node has its data, and keeps those stopped that came after an older one. A stopped config group stops the whole
/// node. Used on the loop.
/// </summary>
internal sealed partial class LocalFoundings
{
    private readonly NodeCore _node;

    // The stopped foundings, and that of the config group on a node that has only shards. The registry follows.
    private readonly Dictionary<GroupId, FoundingStatus> _noted = [];
    private bool _isSaving;

    public LocalFoundings(NodeCore node)
    {
        _node = node;
        foreach (FoundingStatus stored in node.Registry.Pages.Values.Select(page => page.Founding).OfType<FoundingStatus>())
        {
            _noted[stored.Group] = IsKept(stored) ? stored with { Survivor = default } : stored;
        }
    }

    public IEnumerable<FoundingStatus> All => _node.Options.Groups.Select(group => Of(group.Id)).OfType<FoundingStatus>();

    public bool IsNodeStopped => IsStopped(ConfigGroup);

    /// <summary>Null while nothing is stopped.</summary>
    public string? StopReason => FoundingConflict.DescribeStopped(_noted.Keys.Order().Select(Noted).OfType<FoundingStatus>());

    private GroupId ConfigGroup => _node.Options.Config.Group;

    /// <summary>Null if the node has nothing of the group, or its lineage is not confirmed.</summary>
    public FoundingStatus? Of(GroupId id)
    {
        if (_node.Replicas.Find(id) is not { Actor: { } replica } group || !HasHistory(replica))
        {
            return Noted(id);
        }

        return new FoundingStatus(_node.Id, id, group.Origin.Founding.Incarnation, replica.Engine.Stepper.LineageId)
        {
            Founders = [.. group.Origin.Founding.Members.Select(member => member.Node)],
            Heard = [.. HeardBy(replica, group.Origin.Founding)],
            Registered = [.. ConfigStateOf(replica)?.Nodes.Keys ?? []],
        };
    }

    public bool IsStopped(GroupId group) => _noted.Count > 0 && (Noted(ConfigGroup) is { IsStopped: true } || Noted(group) is { IsStopped: true });

    /// <summary>Whether the operator prefers this founding to any older one.</summary>
    public bool IsKept(FoundingStatus founding) =>
        _node.Options.Cluster.KeepFounding?.Split(',', StringSplitOptions.TrimEntries)
            .Contains(founding.Id, StringComparer.OrdinalIgnoreCase) == true;

    /// <summary>Why the node does not take the request, or null.</summary>
    public string? ObjectionTo(in ClientRequest request)
    {
        if (!IsStopped(request.Group))
        {
            return request.Kind == RequestKind.Backup ? ObjectionToBackup() : null;
        }

        // A recovery ends the stop of one group. It cannot end that of the node, whose shards belong to the younger cluster too.
        bool isTaken = request.Kind == RequestKind.Status || (request.Kind == RequestKind.GroupRecovered && !IsNodeStopped);
        return isTaken ? null : StopReason;
    }

    /// <summary>Stops the replicas of stopped foundings at once, and keeps their data.</summary>
    public void Note(params IEnumerable<FoundingStatus> foundings)
    {
        foreach (FoundingStatus founding in foundings)
        {
            _noted[founding.Group] = founding.WithoutLists();
        }

        foreach (GroupId group in _node.Replicas.All.Select(group => group.Id).Where(IsStopped).ToArray())
        {
            _node.Replicas.Remove(group);
        }

        Save();
    }

    /// <summary>Writes what the registry lacks. After a failure the next call tries again.</summary>
    public void Save()
    {
        FoundingItem[] unsaved =
            [.. _noted.Values.Where(each => _node.Registry.Of(each.Group).Founding != each).Select(each => new FoundingItem(each))];
        if (_isSaving || unsaved is [])
        {
            return;
        }

        _isSaving = true;
        _node.RunBlocking(() => _node.Registry.Write(unsaved), fault =>
        {
            _isSaving = false;
            if (fault is null)
            {
                Save();
            }
            else
            {
                LogNotSaved(_node.Logger, fault.Message);
            }
        });
    }

    private static bool HasHistory(ReplicaActor replica) => replica.Engine.Stepper.LineageId != 0 && replica.Boundaries.Appended > LogIndex.Zero;

    private static ConfigState? ConfigStateOf(ReplicaActor replica) =>
        replica is { IsStopped: false, KeepsState: true, Engine.State.Machine: ConfigMachine config } ? config.State : null;

    /// <summary>A replica forgets that it heard a removed member, so every change of members counts as acquaintance.</summary>
    private static IEnumerable<NodeId> HeardBy(ReplicaActor replica, GroupConfiguration founding)
    {
        GroupConfiguration newest = replica.Configurations.Newest;
        IEnumerable<Member> added = newest.Members.Where(member => founding.Find(member.Replica) is null);
        return founding.Members.Where(founder => HasTakenPart(founder.Replica)).Concat(added).Select(member => member.Node).Distinct();

        bool HasTakenPart(ReplicaId founder) => founder == replica.Replica || newest.HasRemoved(founder) || replica.Engine.Stepper.HasHeard(founder);
    }

    /// <summary>A forced recovery outdates what was noted.</summary>
    private FoundingStatus? Noted(GroupId group)
    {
        if (!_noted.TryGetValue(group, out FoundingStatus? noted) || !_node.Origins.TryFind(group, out GroupOrigin? origin))
        {
            return null;
        }

        return origin.Founding.Incarnation == noted.Incarnation ? noted : null;
    }

    /// <summary>While the survivor is down, nobody can know of it. A backup of a cluster that never served must not replace a good one.</summary>
    private string? ObjectionToBackup()
    {
        bool lacksSpaces = !_node.Options.Spaces.IsEmpty && _node.DeclaredSpaces.HasSeenNone
            && _node.Replicas.Find(ConfigGroup)?.Leading is { } leader && ConfigStateOf(leader) is { Spaces.Count: 0 };
        NodeId[] absent = lacksSpaces && Of(ConfigGroup) is { } own ? [.. own.AbsentFounders] : [];
        return absent is [] ? null : $"the cluster has no space yet, and was founded without {string.Join(", ", absent)}, which may hold older data";
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "The node cannot store which founding it belongs to, and tries again: {Reason}")]
    private static partial void LogNotSaved(ILogger logger, string reason);
}
