using System.Diagnostics;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage;
using ActorPhysics.Nodes.Storage.Journal;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line.Effects;

namespace ActorPhysics.Hosting;

/// <summary>Runs replicas on the node's event loops, with their data in its folder.</summary>
/// <param name="journalFailed">Called on the loop when the shared journal can make nothing durable any more.</param>
internal sealed class DiskReplicas(NodeStorage storage, TcpNetwork transport, Action<JournalFaultException> journalFailed) : IReplicaFactory
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(1);

    private readonly NodeStorage _storage = storage;
    private readonly TcpNetwork _transport = transport;
    private readonly BirthRecorder _births = new(storage.NoteRuns);

    public bool IsVolatile => _storage.Journal is MemoryJournal;

    public HostedGroup Create(NodeCore node, GroupOrigin origin, ReplicaSettings settings) => new DiskGroup(this, node, origin, settings);

    public ReplicaStorage Open(JournalStreamId replica) => new(_storage.Journal, _storage.Snapshots, _storage.HasRun(replica));

    public void Open(NodeCore node, AttachedReplica replica)
    {
        replica.OnEnded = OnFault;
        replica.Attach(node.Loop, _storage.Journal, _storage.Snapshots);
    }

    /// <summary>Recovers the node's replicas. Blocks; call it before the loop runs.</summary>
    /// <exception cref="NodeStartException">A group cannot run as configured.</exception>
    /// <exception cref="StorageException">The journal holds replicas that the registry lacks.</exception>
    public void RecoverAll(NodeCore node)
    {
        RequireRegistered(node);
        (GroupOrigin Group, ReplicaId Replica)[] residents = [.. node.Replicas.Residents];
        HostedGroup[] groups = [.. residents.Select(resident => node.Replicas.Create(resident.Group, resident.Replica))];
        node.Importer.Expect(groups);
        long loggedAt = Stopwatch.GetTimestamp();
        foreach (HostedGroup group in groups)
        {
            group.Load();
            node.Replicas.Add(group);
            if (Stopwatch.GetElapsedTime(loggedAt) >= LogInterval)
            {
                loggedAt = Stopwatch.GetTimestamp();
                NodeLog.Recovering(node.Logger, node.Options.OwnNode.Name, node.Replicas.All.Count, residents.Length);
            }
        }
    }

    private void OnFault(Exception? fault)
    {
        if (fault is JournalFaultException poisoned)
        {
            journalFailed(poisoned);
        }
    }

    private void RequireRegistered(NodeCore node)
    {
        foreach (JournalStreamId stream in _storage.Journal.Streams)
        {
            GroupPage page = node.Registry.Of(stream.Group);
            bool wasOrdered = node.Origins.IsConfigured(stream.Group) ? stream.Replica != GroupFounding.ReplicaOn(node.Id) : stream.Group.CompareTo(GroupCharter.FirstMadeGroup) >= 0;
            if (wasOrdered && !node.Registry.Causal.ContainsKey(stream.Group) && page.End is null && page.Find(stream.Replica) is null)
            {
                throw new StorageException(
                    StorageFaultKind.Missing, $"The journal holds {stream}, of which the node's list of replicas knows nothing: the list is older than the journal.");
            }
        }
    }

    private sealed class DiskGroup(DiskReplicas host, NodeCore node, GroupOrigin origin, ReplicaSettings settings) : HostedGroup(node, origin, settings)
    {
        private RecoveredState? _recovered;
        private bool _isMarked;

        /// <summary>A founder's settings need not list the nodes that joined it later.</summary>
        private bool HasPeers => Node.Options.Cluster.Nodes.Length > 1 || Node.Directory.Others.Any();

        public override void Load()
        {
            Node.Importer.ImportIfNew(this);
            bool ranBefore = host._storage.HasRun(Stream);
            if (Origin.IsCrashStop)
            {
                // Its memory dies with the process, so the mark must precede its first message.
                host._storage.NoteRuns(Stream);
            }

            try
            {
                _recovered = Recover(host._storage.Journal, host._storage.Snapshots, ranBefore);
            }
            catch (MissingSnapshotException fault) when (!Reopener.IsReopening)
            {
                // The node starts without this replica, because it has to ask its peers.
                Fault = HasPeers ? fault : throw Unrecoverable("no snapshot of the replica could be opened");
                return;
            }

            if (_recovered.Replica.Damage is { } damage && !HasPeers)
            {
                _recovered.State.Close();
                throw Unrecoverable(damage.Reason);
            }
        }

        public override void Start(MonotonicTime? since = null)
        {
            base.Start(since);
            if (Actor is null && Fault is { } fault)
            {
                OnStopped($"it could not be recovered: {fault.Message}");
            }
        }

        public override void Open()
        {
            if (_recovered is null)
            {
                return;
            }

            if (AssignLoop() is { } loop)
            {
                Attach(_recovered, loop, host._storage.Journal, host._storage.Snapshots, host._transport.TransportOf(loop), Local);
            }
            else
            {
                Attach(_recovered, Node.Loop, host._storage.Journal, host._storage.Snapshots, host._transport, Local);
            }

            _recovered = null;
        }

        public override void Stop() => Actor?.Stop();

        public override void ActorFailed(ActorFailure failure)
        {
            base.ActorFailed(failure);
            Outbox?.Stop();
            Outbox = null;
            Node.Router.ResetCounts();
            host.OnFault(failure.Fault);
        }

        public override void OnRoleChanged(GroupConfiguration configuration, RoleChanged change)
        {
            // The first role follows the run's first durable record.
            if (!_isMarked)
            {
                _isMarked = true;
                host._births.Record(Node, Stream);
            }
        }

        public override string QuarantineCommand(LogIndex entry) => $"actorphysics quarantine {Id.Value} {entry.Value} --nodes {Node.Options.OwnNode.Address}";

        public override string AcceptCommand(LogIndex entry) => $"actorphysics accept {Id.Value} {entry.Value} --nodes {Node.Options.OwnNode.Address}";

        private UnrecoverableReplicaException Unrecoverable(string reason) => new(
            $"{Stream}: {reason}; the group has no other voter from whom to repair it. Restore the data folder from a copy, or give the group up.");
    }
}
