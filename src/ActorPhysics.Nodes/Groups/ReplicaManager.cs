using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes.Configuration;
using ActorPhysics.Nodes.Founding;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Groups;

/// <summary>
/// Starts and ends this node's replicas, one per group at a time. Every change is in the <see cref="ReplicaRegistry"/> before it takes effect, so a removed
/// member never runs again. Orders arrive and are answered on the loop.
/// </summary>
internal sealed class ReplicaManager(NodeCore node) : IHostingOrders, ILocalReplicas
{
    private const string NeverJoined = "it never became a member";

    private readonly SortedDictionary<GroupId, HostedGroup> _groups = [];

    // The same groups, for the lookup that every message needs.
    private readonly Dictionary<GroupId, HostedGroup> _byId = [];

    // Pending orders by group. Only hosting orders have a value.
    private readonly Dictionary<GroupId, PendingHost?> _pending = [];

    // Orders are repeated, and a refused state machine is logged once per group.
    private readonly HashSet<GroupId> _refused = [];

    private readonly Dictionary<GroupId, (ReplicaId Replica, string Reason)> _leftOut = [];

    /// <summary>In the order of their groups.</summary>
    public IReadOnlyCollection<HostedGroup> All => _groups.Values;

    public IEnumerable<ReplicaActor> Actors => _groups.Values.Select(group => group.Actor).OfType<ReplicaActor>();

    /// <summary>Groups that have taken part in a transaction since the node started. Transaction recovery scans only these.</summary>
    public SortedSet<GroupId> WithTransactions { get; } = [];

    /// <summary>The replicas that the host must create, load and add when the node starts.</summary>
    public IEnumerable<(GroupOrigin Group, ReplicaId Replica)> Residents => node.Origins.All.Where(group => !node.Foundings.IsStopped(group.Id))
        .Select(group => (Group: group, Replica: ResidentOf(group))).Where(resident => !resident.Replica.IsNone);

    /// <inheritdoc cref="ReplicaReopener.RestartReason"/>
    public string? RestartReason => _groups.Values.Select(group => group.Reopener.RestartReason).FirstOrDefault(reason => reason is not null);

    private ReplicaRegistry Registry => node.Registry;

    public static HostingAnswer Busy(GroupId group) => HostingAnswer.Conflict($"another order for {group} is under way");

    public static HostingAnswer AnswerAfter(Exception? fault) => fault is null ? HostingAnswer.Done : new HostingAnswer(ResponseOutcome.Unavailable, fault.Message);

    public HostedGroup? Find(GroupId group) => _byId.TryGetValue(group, out HostedGroup? hosted) ? hosted : null;

    public ReplicaActor? ActorOf(GroupId group) => Find(group)?.Actor;

    public GroupCharter? CharterOf(GroupId group) => Registry.Of(group).Charter;

    public ReplicaId HighestOf(GroupId group) => Registry.Of(group).Entries.Select(entry => entry.Replica.Replica).Append(Find(group)?.Replica ?? ReplicaId.None).Max();

    /// <summary>Callable from any thread.</summary>
    /// <exception cref="NodeStartException">The group cannot run with this node's settings and machines.</exception>
    public HostedGroup Create(GroupOrigin group, ReplicaId replica)
    {
        ReplicaSettings settings = GroupPlan.SettingsOf(node.Options, group.Name, group.Machine, group.Charter?.Keys, node.Catalog, replica);
        return node.Ports.Replicas.Create(node, group, settings with
        {
            Options = settings.Options with
            {
                NeedsAllFounders = NeedsAllFounders(group),
                NeedsFoundingConsent = FoundingConsent.AppliesTo(group, node),
            },
            Capacity = node.Capacity,
            LogCache = node.LogCache,
        });
    }

    /// <summary>Adds a loaded replica, without starting it.</summary>
    public void Add(HostedGroup group)
    {
        _groups.Add(group.Id, group);
        _byId.Add(group.Id, group);
        if (!group.Origin.IsPending)
        {
            group.Open();
        }
    }

    /// <summary>The node goes on without one of its <see cref="Residents"/>, because it cannot run it.</summary>
    public void LeaveOut(GroupId group, ReplicaId replica, string reason) => _leftOut[group] = (replica, reason);

    /// <summary>The replica that was left out, for as long as the node holds it.</summary>
    public (ReplicaId Replica, string Reason)? LeftOutOf(GroupOrigin group)
    {
        if (node.Foundings.IsStopped(group.Id) && ResidentOf(group) is { IsNone: false } resident)
        {
            return (resident, "another node holds the data of an older cluster of this name");
        }

        return _leftOut.TryGetValue(group.Id, out var left) && ResidentOf(group) == left.Replica ? left : null;
    }

    /// <summary>Starts a loaded replica in place of the group's present one.</summary>
    public void Replace(HostedGroup group)
    {
        group.RejoinsUntil = Remove(group.Id)?.RejoinsUntil;
        Add(group);
        NodeLog.Hosted(node.Logger, group.Name, group.Replica.ToString());
        if (node.Foundings.IsStopped(group.Id))
        {
            // The node stopped while the replica was being loaded.
            Remove(group.Id);
            return;
        }

        group.Start();
    }

    /// <summary>Stops the group's replica and returns it; null if there is none.</summary>
    public HostedGroup? Remove(GroupId group)
    {
        _groups.Remove(group, out HostedGroup? removed);
        _byId.Remove(group);
        removed?.GroupLoop?.Groups.Remove(group);
        removed?.Stop();
        removed?.Outbox?.Stop();
        return removed;
    }

    /// <summary>Blocks other orders for the group until <see cref="Release"/>. False while one is pending.</summary>
    public bool TryReserve(GroupId group) => _pending.TryAdd(group, null);

    public void Release(GroupId group) => _pending.Remove(group);

    public void Host(GroupId group, in HostReplicaOperation order, Action<HostingAnswer> answer)
    {
        if (!node.Origins.TryFind(group, out GroupOrigin? origin) && order.Charter is { } charter && charter.Group == group)
        {
            origin = node.Origins.Of(charter);
        }

        var known = new KnownGroup(group, origin?.Founding, origin?.Charter, Registry.Of(group).End?.Reason);
        if (HostingRules.ObjectionTo(order, known) is { } wrongGroup)
        {
            answer(wrongGroup);
        }
        else if (_pending.TryGetValue(group, out PendingHost? pending) && pending?.Replica == order.Replica)
        {
            pending.Waiting.Add(answer);
        }
        else if (Find(group) is { RetiredBecause: null } present && present.Replica == order.Replica)
        {
            answer(HostingAnswer.Done);
        }
        else if (ObjectionTo(order.Replica, origin!, known) is { } objection)
        {
            answer(objection);
        }
        else
        {
            BeginHosting(Create(origin!, order.Replica), answer);
        }
    }

    /// <summary>Deletes the data of a retired replica.</summary>
    public void Discard(GroupId group, ReplicaId replica, Action<HostingAnswer> answer)
    {
        var stream = new JournalStreamId(group, replica);
        HostedGroup? present = Find(group) is { } hosted && hosted.Replica == replica ? hosted : null;
        if (_pending.ContainsKey(group))
        {
            answer(Busy(group));
        }
        else if (present is { RetiredBecause: null, Actor: not { NeverBegan: true } })
        {
            answer(HostingAnswer.Conflict($"{replica} is not retired: remove it from the group first"));
        }
        else if (present is null && Registry.Find(stream) is not { State: not HostingState.Hosted })
        {
            answer(HostingAnswer.Refused($"no retired replica {replica} of {group} is kept here"));
        }
        else
        {
            if (present is not null)
            {
                Remove(group);
            }

            BeginDeleting(group, [stream], present?.RetiredBecause ?? NeverJoined, end: [], answer);
        }
    }

    /// <summary>Ends a group on this node for good, and deletes its data.</summary>
    public void Retire(GroupId group, in RetireGroupOperation order, Action<HostingAnswer> answer)
    {
        GroupPage page = Registry.Of(group);
        if (HostingRules.ObjectionToEnd(group, order.Incarnation, page.End?.Incarnation, page.Charter?.Incarnation, page.Recovery?.Configuration.Incarnation) is { } objection)
        {
            answer(objection);
        }
        else if (_pending.ContainsKey(group))
        {
            answer(Busy(group));
        }
        else if (page.End is not null && page.Entries.IsEmpty)
        {
            answer(HostingAnswer.Done);
        }
        else
        {
            if (Remove(group) is { } removed)
            {
                NodeLog.GroupEnded(node.Logger, removed.Name, order.Reason);
            }

            BeginDeleting(group, [.. page.Entries.Select(entry => entry.Replica)], order.Reason, [new GroupEnd(group, order.Incarnation, order.Reason)], answer);
        }
    }

    /// <summary>Records that a replica was removed from its group. If that fails, its peers tell it again after the next start.</summary>
    public void RecordRetirement(JournalStreamId replica, string reason) => node.RunBlocking(
        () =>
        {
            // The replica may have been discarded meanwhile, or its group may have ended.
            if (Registry.Find(replica) is not { State: not HostingState.Hosted } && Registry.Of(replica.Group).End is null)
            {
                Registry.Write(new HostingEntry(replica, HostingState.Retired, reason));
            }
        },
        fault =>
        {
            if (fault is not null)
            {
                NodeLog.RetirementNotNoted(node.Logger, replica.ToString(), fault.Message);
            }
        });

    /// <summary>A group that is added to a running cluster cannot wait for a founder that was removed.</summary>
    private bool NeedsAllFounders(GroupOrigin group) =>
        node.Options.Cluster.NeedsAllFounders && group.Charter is null && !group.Founding.Members.Any(founder => IsRemoved(founder.Node));

    private bool IsRemoved(NodeId founder) =>
        Registry.Nodes.TryGetValue(founder, out ClusterNodeStatus known) && NodeTombstone.IsAddress(known.Address);

    /// <summary>The replica that was ordered last, or else the founder that the settings place here, unless it is retired.</summary>
    private ReplicaId ResidentOf(GroupOrigin group)
    {
        GroupPage page = Registry.Of(group.Id);
        ReplicaId founder = group is { Charter: null, Recovery: null } ? group.FounderOn(node.Id) : ReplicaId.None;
        return page.Resident?.Replica.Replica ?? (page.Find(founder) is null ? founder : ReplicaId.None);
    }

    private HostingAnswer? ObjectionTo(ReplicaId replica, GroupOrigin group, in KnownGroup known)
    {
        HostedGroup? present = Find(group.Id);
        bool isOrdered = Registry.Find(new JournalStreamId(group.Id, replica)) is { State: HostingState.Hosted };
        return _pending.ContainsKey(group.Id) ? Busy(group.Id)
            : group.Charter is not null && !node.Options.Node.TakesReplicas ? HostingAnswer.Refused($"node.takes-replicas is off on {node.Id}")
            : node.Ports.Replicas.IsVolatile && !group.IsCrashStop ? RefuseMachine(group, $"crash-recovery needs a journal that survives the process; journal.kind is memory on {node.Id}")
            : node.Catalog.Find(group.Machine, group.Charter?.Keys, out string? complaint) is null ? RefuseMachine(group, complaint)
            : present is { Actor: null or { IsStopped: true }, StoppedBecause: null } ? HostingAnswer.Conflict($"{present.Stream} is being recovered on {node.Id}; a node holds one replica of a group")
            : HostingRules.ObjectionTo(replica, node.Id, known, HighestOf(group.Id), isOrdered, present?.Actor);
    }

    private HostingAnswer RefuseMachine(GroupOrigin group, string? complaint)
    {
        string reason = $"group '{group.Name}' cannot be hosted: {complaint}";
        if (_refused.Add(group.Id))
        {
            StartupChecks.Doubtful(node.Logger, reason);
        }

        return HostingAnswer.Refused(reason);
    }

    private void BeginHosting(HostedGroup group, Action<HostingAnswer> answer)
    {
        var pending = new PendingHost(group.Replica, [answer]);
        _pending.Add(group.Id, pending);

        // One write, so that exactly one replica runs after a crash. A resident that failed to load is retired too.
        HostedGroup? former = Find(group.Id);
        List<RegistryItem> items = [new HostingEntry(group.Stream, HostingState.Hosted, "")];
        if ((former?.Stream ?? Registry.Of(group.Id).Resident?.Replica) is { } replaced)
        {
            items.Insert(0, new HostingEntry(replaced, HostingState.Retired, former?.RetiredBecause ?? former?.StoppedBecause ?? NeverJoined));
        }

        node.RunBlocking(RecordAndLoad, fault =>
        {
            Release(group.Id);
            if (fault is null)
            {
                Replace(group);
            }
            else if (fault is NotSupportedException or UnrecoverableReplicaException)
            {
                LeaveOut(group.Id, group.Replica, fault.Message);
                if (_refused.Add(group.Id))
                {
                    group.OnStopped(fault.Message);
                }
            }

            pending.Waiting.ForEach(waiting => waiting(AnswerAfter(fault)));
        });

        void RecordAndLoad()
        {
            if (group.Origin.Charter is { } charter && CharterOf(group.Id) is null)
            {
                // Checked first: once recorded, a refused machine would stop the node's next start.
                _ = group.Settings.Machine.CheckAtStart(ReplicaRecovery.JoinsData(group.Settings, group.Origin.Founding));
                items.Insert(0, new CharterItem(charter));
            }

            Registry.Write(items);
            group.Load();
        }
    }

    private void BeginDeleting(GroupId group, JournalStreamId[] replicas, string reason, GroupEnd[] end, Action<HostingAnswer> answer)
    {
        _pending.Add(group, null);
        node.RunBlocking(
            () =>
            {
                // Retired first and discarded last: after a crash in between, nothing runs on the remains and the order can be repeated.
                HostingEntry[] retired =
                    [.. replicas.Select(replica => Registry.Find(replica) is { State: not HostingState.Hosted } known ? known : new HostingEntry(replica, HostingState.Retired, reason))];
                Registry.Write([.. retired, .. end]);
                Array.ForEach(replicas, DeleteData);
                Registry.Write([.. retired.Select(entry => entry with { State = HostingState.Discarded }), .. end]);
            },
            fault =>
            {
                Release(group);
                answer(AnswerAfter(fault));
            });
    }

    /// <summary>The journal keeps the replica's last promise.</summary>
    public void DeleteData(JournalStreamId replica)
    {
        using ReplicaStorage storage = node.Ports.Replicas.Open(replica);
        if (storage.IsForeign)
        {
            return;
        }

        JournalSequence next = storage.Journal.ReplayEach(replica, static _ => { }).Next;
        if (next > JournalSequence.First)
        {
            storage.Journal.DeleteThrough(replica, new JournalSequence(next.Value - 1));
        }

        SnapshotName[] snapshots = [.. storage.Snapshots.List(replica.Group, replica.Replica), .. storage.Snapshots.ListUnfinished(replica.Group, replica.Replica)];
        Array.ForEach(snapshots, storage.Snapshots.Delete);
        node.Catalog.Store?.Delete(replica);
    }

    private sealed record PendingHost(ReplicaId Replica, List<Action<HostingAnswer>> Waiting);
}
