using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Nodes.Storage.Snapshots;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Hosting.Tests.Stores;

/// <summary>A kv state in a real RocksDB, with its snapshots.</summary>
internal sealed class DiskReplica : IDisposable
{
    public static readonly GroupId Group = new(1);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-store-");

    public DiskReplica()
    {
        Node = new NodeStore(_folder.FullName, 8 * 1024 * 1024, StorePorts.Local);
        State = new ReplicatedState(KvMachine.Definition.OnDisk(Node), Group, SessionLimits.Default);
        Snapshots = State.Definition.SnapshotsIn(new MemorySnapshotStore());
    }

    public NodeStore Node { get; }

    public ISnapshotStore Snapshots { get; }

    public ReplicatedState State { get; private set; }

    public StateDatabase Database => Node.DatabaseOf(State.Machine)!;

    public StateStore Store => Database.Machine;

    public static SnapshotName NameOf(ulong index) => new(Group, new ReplicaId(1), new Coordinate(Group, ConfigEpoch.Founding, new LeaderEpoch(1), new LogIndex(index)).Position);

    /// <summary>Writes random values of 1 KiB, to the same keys each time.</summary>
    public void Fill(int keys, int seed)
    {
        var random = new Random(seed);
        byte[] value = new byte[1024];
        for (int key = 0; key < keys; key++)
        {
            random.NextBytes(value);
            Store.Put(BitConverter.GetBytes(key), value);
        }
    }

    /// <param name="meanwhile">Runs after the capture, and before its files are asked for.</param>
    public void Save(ulong index, Action? meanwhile = null)
    {
        using ReplicatedStateCapture capture = State.CaptureSnapshot(default);
        meanwhile?.Invoke();
        using ISnapshotWriter writer = Snapshots.Create(NameOf(index), default);
        capture.SaveTo(writer);
        writer.Complete();
    }

    public CheckpointReader Open(ulong index) => Assert.IsType<CheckpointReader>(Snapshots.OpenToRestore(NameOf(index)).Reader);

    public void Restore(ulong index)
    {
        Database.Dispose();
        using CheckpointReader reader = Open(index);
        State = ReplicatedState.RestoreSnapshot(State.Definition, reader);
    }

    public void Dispose()
    {
        Node.Dispose();
        _folder.Delete(recursive: true);
    }
}
