using System.Buffers;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Nodes.Requests;

/// <summary>A read or a large command under <see cref="FlowControl"/>. It either waits for its turn or runs. The objects are reused.</summary>
internal sealed class HeldRequest
{
    /// <summary>Null while the object is in the pool.</summary>
    public RequesterFlow Owner { get; set; } = null!;

    public RequestToken Token { get; set; }

    /// <summary>The encoded request. Empty for a command that did not have to wait.</summary>
    public ArrayBufferWriter<byte> Copy { get; } = new();

    public bool IsRead { get; set; }

    public bool IsWaiting { get; set; }

    /// <summary>When its sender gives up.</summary>
    public MonotonicTime Deadline { get; set; }

    /// <summary>The size of the command, or of the answer that the read had last time.</summary>
    public int Bytes { get; set; }

    /// <summary>The window in which it takes room; null if it takes none.</summary>
    public ByteWindow? Window { get; set; }

    public MonotonicTime StartedAt { get; set; }
}
