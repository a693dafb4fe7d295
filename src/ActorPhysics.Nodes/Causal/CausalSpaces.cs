using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Causal;

namespace ActorPhysics.Nodes.Causal;

/// <summary>Keeps the node's list of causal spaces in the registry, and runs the replicas that follow from it. It needs no config group to start.</summary>
internal sealed class CausalSpaces(NodeCore node) : ITimerTarget
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<GroupId, HostedCausalReplica> _replicas = [];
    private bool _isErasing;

    public CausalAnnouncer Announcer { get; } = new(node);

    public CausalRequests Requests { get; } = new(node);

    public IEnumerable<HostedCausalReplica> Replicas => _replicas.Values.OrderBy(replica => replica.Id);

    public HostedCausalReplica? Find(GroupId group) => _replicas.GetValueOrDefault(group);

    public void Start()
    {
        if (node.Options.Config.IsOn)
        {
            TimerFired(default, 0);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        node.Loop.SetTimer(node.Loop.Now + Interval, this, tag);
        Reconcile();
        Announcer.Tick();
    }

    /// <summary>Stores the records that are newer than the known ones, and acts on them.</summary>
    public void Learn(CausalSpaceRecord[] spaces, Action<Exception?> done)
    {
        if (!spaces.Any(IsNews))
        {
            done(null);
            return;
        }

        node.RunBlocking(() => node.Registry.Write([.. spaces.Where(IsNews).Select(ItemFor)]), fault =>
        {
            Reconcile();
            done(fault);
        });
    }

    private bool IsNews(CausalSpaceRecord space) => space.Version > (node.Registry.Causal.GetValueOrDefault(space.Group)?.Space.Version ?? 0);

    private CausalItem ItemFor(CausalSpaceRecord space) => node.Registry.Causal.GetValueOrDefault(space.Group) is { HasCopy: true } known
        ? known with { Space = space }
        : new CausalItem(space, space.Members.Contains(node.Id) ? new CausalCopy(node.Ports.NewIdentity()) : default);

    private void Reconcile()
    {
        foreach (CausalItem item in node.Registry.Causal.Values.Where(item => item.HasCopy))
        {
            HostedCausalReplica? replica = Find(item.Group);
            bool isMember = item.Space.Members.Contains(node.Id);
            if (replica is not null && !isMember)
            {
                replica.IsRemoved = true;
                replica.End(item.Space.WhyNotServedBy(node.Id), mayRestart: false);
            }
            else if (replica is not null && replica.Space.Version != item.Space.Version)
            {
                replica.Reconfigure(item.Space);
            }

            if (replica is { IsRemoved: true, IsClosed: true })
            {
                _replicas.Remove(item.Group);
            }
            else if (replica is null && isMember)
            {
                (_replicas[item.Group] = new HostedCausalReplica(node, item)).Start();
            }
            else if (replica is null && item.Space.IsDeleted && !_isErasing)
            {
                Erase(item);
            }
        }
    }

    /// <summary>Only the deletion of the space erases data. A removed member keeps its own, which may hold the only copy of an update.</summary>
    private void Erase(CausalItem item)
    {
        _isErasing = true;
        node.RunBlocking(
            () =>
            {
                node.Replicas.DeleteData(item.StreamOn(node.Id));
                node.Registry.Write(item with { Copy = default });
            },
            fault =>
            {
                _isErasing = false;
                if (fault is not null)
                {
                    CausalLog.WriteFailed(node.Logger, item.Space.Name, fault.Message);
                }
            });
    }
}
