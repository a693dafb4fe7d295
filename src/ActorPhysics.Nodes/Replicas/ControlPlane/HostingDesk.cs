using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.ControlPlane;

/// <summary>What a node remembers of a group over all its processes.</summary>
/// <param name="Charter">What the group was founded as; null before it was told.</param>
/// <param name="Resident">The replica that lives here; none when none does.</param>
/// <param name="Highest">The highest id of a replica that was ever ordered here.</param>
/// <param name="End">The incarnation that is over; null while the group may live here.</param>
internal sealed record HostingPage(GroupCharter? Charter, ReplicaId Resident, ReplicaId Highest, GroupIncarnation? End)
{
    public static HostingPage Empty { get; } = new(null, ReplicaId.None, ReplicaId.None, null);
}

/// <summary>A replica that has its place on a node.</summary>
/// <param name="Actor">Null while it does not run.</param>
/// <param name="IsRecovering">Whether it will run soon.</param>
internal readonly record struct PresentReplica(ReplicaId Id, ReplicaActor? Actor, bool IsRecovering = false)
{
    /// <summary>Whether it takes part, or will.</summary>
    public bool Lives => IsRecovering || Actor is { ConsensusRole: not LineRole.Retired };
}

/// <summary>Where the replicas of a node live, and the book in which it notes which ones, before it says or does anything about them.</summary>
internal interface IReplicaHomes
{
    NodeId Node { get; }

    HostingPage PageOf(GroupId group);

    /// <summary>Makes a page durable, on the worker. It blocks.</summary>
    void Write(GroupId group, HostingPage page);

    /// <summary>The replica of a group that has its place here; null when none has.</summary>
    PresentReplica? Find(GroupId group);

    /// <summary>Why a replica cannot run here, whoever orders it: a machine that this node lacks, for instance. Null when it can.</summary>
    string? ComplaintAbout(GroupCharter charter, ReplicaId replica) => null;

    /// <summary>Brings a replica to life that the book names. The one before it was removed.</summary>
    void Put(GroupCharter charter, ReplicaId replica);

    /// <summary>Ends the replica that has its place here; nothing happens when none has.</summary>
    void Remove(GroupId group);
}

/// <summary>
/// Carries out the config group's orders about a node's replicas by the <see cref="HostingRules"/>: everything is in the book before it is said or acted on. A crash may come between any two steps. Orders come on the loop and are answered there.
/// </summary>
internal sealed class HostingDesk(IReplicaHomes homes, IBackgroundWorker worker, IEventLoop loop) : IHostingOrders
{
    // Groups of which an order is under way, and who waits for it; null where it is not one to host.
    private readonly SortedDictionary<GroupId, HostJob?> _underWay = [];

    public void Host(GroupId group, in HostReplicaOperation order, Action<HostingAnswer> answer)
    {
        HostingPage page = homes.PageOf(group);
        PresentReplica? present = homes.Find(group);
        ReplicaId replica = order.Replica;
        GroupCharter? charter = page.Charter ?? (order.Charter?.Group == group ? order.Charter : null);
        var known = new KnownGroup(group, charter?.Founding, charter, page.End is null ? null : "its end stands in the book");
        if (HostingRules.ObjectionTo(order, known) is { } objection)
        {
            answer(objection);
        }
        else if (_underWay.TryGetValue(group, out HostJob? job) && job?.Replica == replica)
        {
            job.Waiting.Add(answer);
        }
        else if (present is { Lives: true } living && living.Id == replica)
        {
            answer(HostingAnswer.Done);
        }
        else if (ObjectionTo(replica, known, page, present) is { } refusal)
        {
            answer(refusal);
        }
        else
        {
            var begun = new HostJob(this, charter!, replica, answer);
            _underWay.Add(group, begun);
            worker.Start(begun, loop);
        }
    }

    public void Retire(GroupId group, in RetireGroupOperation order, Action<HostingAnswer> answer)
    {
        GroupIncarnation incarnation = order.Incarnation;
        HostingPage page = homes.PageOf(group);
        if (HostingRules.ObjectionToEnd(group, incarnation, page.End, page.Charter?.Incarnation) is { } objection)
        {
            answer(objection);
        }
        else if (_underWay.ContainsKey(group))
        {
            answer(Busy(group));
        }
        else if (page.End is not null)
        {
            answer(HostingAnswer.Done);
        }
        else
        {
            // What it kept is there until the book says that the group is over.
            homes.Find(group)?.Actor?.Stop();
            _underWay.Add(group, null);
            worker.Start(new RetireJob(this, group, incarnation, answer), loop);
        }
    }

    /// <summary>A replica takes no part any more: no later process may run it.</summary>
    public void Retired(GroupId group, ReplicaId replica) => worker.Start(new RetirementNote(homes, group, replica), loop);

    private HostingAnswer? ObjectionTo(ReplicaId replica, in KnownGroup known, HostingPage page, PresentReplica? present) =>
        _underWay.ContainsKey(known.Group) ? Busy(known.Group)
        : homes.ComplaintAbout(known.Charter!, replica) is { } misfit ? HostingAnswer.Refused(misfit)
        : present is { IsRecovering: true } other ? HostingAnswer.Conflict($"{other.Id} of {known.Group} comes back to life on {homes.Node}; a node holds one replica of a group")
        : HostingRules.ObjectionTo(replica, homes.Node, known, page.Highest, page.Resident == replica, present?.Actor);

    private static HostingAnswer Busy(GroupId group) => HostingAnswer.Conflict($"another order for {group} is under way");

    private static HostingAnswer End(Exception? fault) => fault is null ? HostingAnswer.Done : new HostingAnswer(ResponseOutcome.Unavailable, fault.Message);

    private sealed class HostJob(HostingDesk desk, GroupCharter charter, ReplicaId replica, Action<HostingAnswer> answer) : IBackgroundJob
    {
        private Exception? _fault;

        public ReplicaId Replica { get; } = replica;
        public List<Action<HostingAnswer>> Waiting { get; } = [answer];

        public void Run()
        {
            HostingPage page = desk.Homes.PageOf(charter.Group);
            desk.Homes.Write(charter.Group, page with
            {
                Charter = charter,
                Resident = Replica,
                Highest = Replica.CompareTo(page.Highest) > 0 ? Replica : page.Highest,
            });
        }

        public void Failed(Exception fault) => _fault = fault;

        public void RunOnLoop()
        {
            desk._underWay.Remove(charter.Group);
            if (_fault is null)
            {
                desk.Homes.Remove(charter.Group);
                desk.Homes.Put(charter, Replica);
            }

            foreach (Action<HostingAnswer> waiting in Waiting)
            {
                waiting(End(_fault));
            }
        }
    }

    private sealed class RetireJob(HostingDesk desk, GroupId group, GroupIncarnation incarnation, Action<HostingAnswer> answer) : IBackgroundJob
    {
        private Exception? _fault;

        public void Run() => desk.Homes.Write(group, desk.Homes.PageOf(group) with { Charter = null, Resident = ReplicaId.None, End = incarnation });

        public void Failed(Exception fault) => _fault = fault;

        public void RunOnLoop()
        {
            desk._underWay.Remove(group);
            if (_fault is null)
            {
                desk.Homes.Remove(group);
            }

            answer(End(_fault));
        }
    }

    private sealed class RetirementNote(IReplicaHomes homes, GroupId group, ReplicaId replica) : IBackgroundJob
    {
        public void Run()
        {
            HostingPage page = homes.PageOf(group);
            if (page.Resident == replica)
            {
                homes.Write(group, page with { Resident = ReplicaId.None });
            }
        }

        public void Failed(Exception fault)
        {
            // The replica will be told again after the next start.
        }

        public void RunOnLoop()
        {
            // Nobody waits for it.
        }
    }

    private IReplicaHomes Homes => homes;
}
