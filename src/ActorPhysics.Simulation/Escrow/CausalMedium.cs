using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Nodes.Replicas.Causal;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Storage;

namespace ActorPhysics.Simulation.Escrow;

/// <summary>All that a causal replica stores: its journal, its snapshots and its entry in the registry. Each can be lost alone.</summary>
internal sealed class CausalMedium
{
    // Whether a recovery has reason to find a loss.
    private bool _isHarmed;

    public CausalMedium() => Disk = new SimulatedDisk(Condition, watcher: null);

    /// <summary>The losses that a replica must notice.</summary>
    public static (string Name, Action<CausalMedium, SeededRandom> Harm)[] Losses { get; } =
    [
        ("wipe", static (medium, _) => medium.CopyFrom(new CausalMedium())),
        ("lost-journal", static (medium, _) => medium.Disk.LoseJournal()),
        ("lost-snapshots", static (medium, _) => medium.Disk.Snapshots.CopyFrom(new SimulatedSnapshots())),
        ("lost-registry", static (medium, _) => medium.Registered = default),
        ("damage", static (medium, random) => _ = random.OneIn(2) ? medium.Disk.Snapshots.DamageNewest() : medium.Disk.Damage(random, misdirected: false, alsoGuarded: false)),
    ];

    public DiskCondition Condition { get; } = new();

    public SimulatedDisk Disk { get; }

    public CausalCopy Registered { get; private set; }

    /// <summary>No process may be running.</summary>
    public void Suffer(Action<CausalMedium, SeededRandom> harm, SeededRandom random)
    {
        harm(this, random);
        _isHarmed = true;
    }

    public void CopyFrom(CausalMedium other)
    {
        Disk.CopyFrom(other.Disk);
        (Registered, _isHarmed) = (other.Registered, other._isHarmed);
    }

    /// <summary>Starts a run as a node does.</summary>
    /// <exception cref="InvalidDataException">The replica claims a loss that never happened, or one that it has dealt with before.</exception>
    /// <exception cref="SimulatedStorageException">The disk is full.</exception>
    public (CausalStorage Storage, CausalHistory History) Recover(JournalStreamId stream, IJournal journal, SeededRandom random)
    {
        Registered = Registered.Member == 0 ? new CausalCopy(random.NextBits() | 1) : Registered;
        var storage = new CausalStorage(stream, journal, Disk.Snapshots, Registered, Register);
        var history = new CausalHistory(new CrdtStore(new CrdtRegistry()));
        storage.Recover(history);
        if (storage.Loss is { } loss && !_isHarmed)
        {
            throw new InvalidDataException($"the storage is whole, and the replica says that {loss}");
        }

        storage.TakeOver(history, random.NextBits() | 1);

        // A journal reports its damage until the next append.
        _isHarmed = Disk.IsDamaged;
        return (storage, history);
    }

    private void Register(CausalCopy copy) => Registered = Condition.IsFull && copy != Registered ? throw new SimulatedStorageException("no room for the registry") : copy;
}
