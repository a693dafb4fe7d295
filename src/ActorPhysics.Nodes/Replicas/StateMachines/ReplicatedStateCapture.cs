using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines.Handoffs;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Serialization.Inspection;
using ActorPhysics.Serialization.Snapshots;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>
/// A replicated state as it was when <see cref="Applied"/> was its last entry. Immutable: any one thread may write or hash it while the
/// state moves on. Disposed once.
/// </summary>
internal sealed class ReplicatedStateCapture : IDisposable
{
    private IStateCapture _machine;

    internal ReplicatedStateCapture(
        StateMachineDefinition definition,
        Coordinate applied,
        StateDigest digest,
        SessionTableCapture sessions,
        IStateCapture machine,
        KeyDeskCapture? keys,
        CapturedParts parts,
        ReadOnlyMemory<byte> configuration)
    {
        Definition = definition;
        Applied = applied;
        Digest = digest;
        Sessions = sessions;
        _machine = machine;
        Keys = keys;
        Parts = parts;
        Configuration = configuration;
    }

    public StateMachineDefinition Definition { get; }
    public Coordinate Applied { get; }
    public StateDigest Digest { get; }

    /// <summary>There is nothing to be written: the position is all.</summary>
    internal bool IsLogOnly { get; init; }

    /// <summary>The group's configuration, encoded; not part of the state's hash.</summary>
    public ReadOnlyMemory<byte> Configuration { get; }
    internal SessionTableCapture Sessions { get; }

    /// <summary>Null for a group outside of any space.</summary>
    internal KeyDeskCapture? Keys { get; }
    internal CapturedParts Parts { get; }

    /// <summary>The machine's fields that the capture may lack; null if there are none.</summary>
    internal FieldSample? Fields { get; init; }

    /// <summary>Whether it is written with a <see cref="StrictMark"/>.</summary>
    internal bool IsStrict { get; set; }

    /// <summary>Set when a state on disk is captured for a snapshot.</summary>
    internal StateDatabase.PendingCheckpoint? Checkpoint { get; set; }

    /// <summary>Writes everything that <see cref="ReplicatedState.Restore"/> needs: nothing for a witness. Memory is bounded by one session and one chunk.</summary>
    public StateHash WriteTo(Stream output) => IsLogOnly ? default : ReplicatedStateFormat.Write(this, output);

    /// <summary>The hash of the state, equal on every replica that captured the same position; <c>default</c> of a witness.</summary>
    public StateHash ComputeHash() => WriteTo(Stream.Null);

    public void Dispose()
    {
        Parts.Dispose();
        Keys?.Outgoing.Dispose();
        Keys?.Incoming.Dispose();
        Checkpoint?.Dispose();

        // Last, because it may be the user's and throw.
        _machine.Dispose();
    }

    /// <summary>Makes this the content of a snapshot.</summary>
    /// <param name="rest">See <see cref="SnapshotOutput"/>.</param>
    internal void SaveTo(ISnapshotWriter writer, Action? rest = null)
    {
        if (Checkpoint is null)
        {
            using var output = new SnapshotOutput(writer, rest);
            WriteTo(output);
        }
        else
        {
            ((CheckpointWriter)writer).Adopt(Checkpoint.Complete(file => ReplicatedStateFormat.Write(this, file, isCheckpoint: true)));
        }
    }

    /// <summary>Makes this capture write only verified bytes.</summary>
    /// <returns>The verification, for any thread. It throws <see cref="UnrestorableStateException"/> unless the machine's state restores.</returns>
    internal Action PrepareVerification()
    {
        if (!Definition.VerifiesSnapshots || IsLogOnly)
        {
            return () => Definition.Verifier.RequireNoSureLoss(Fields, isOnDisk: Definition.Disk is not null);
        }

        _machine = Definition.Verifier.Verified(_machine, Fields);
        return () => _machine.WriteTo(Stream.Null);
    }

    internal void WriteMachineTo(Stream output)
    {
        using CaptureScope scope = Definition.Verifier.Enter();
        _machine.WriteTo(output);
    }
}
