using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Ownership;

namespace ActorPhysics.Machines.Snapshots;

/// <summary>The bytes of a range in transit, kept where the state is: in memory or on disk.</summary>
internal interface IParcel
{
    long LengthBytes { get; }

    ParcelSeal Seal { get; }

    void Append(ReadOnlySpan<byte> bytes);

    /// <summary>Some of the bytes from an offset on; empty at the end and beyond.</summary>
    ReadOnlyMemory<byte> Slice(long offsetBytes, int maxBytes);

    Stream OpenRead();

    IStateCapture Capture();

    void Clear();
}
