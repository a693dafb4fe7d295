using System.Buffers;
using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Protocol.Causal;

/// <summary>What has arrived from one peer and is not applied yet: one batch of events, or the start of an image.</summary>
internal sealed class SyncReceiver
{
    private ArrayBufferWriter<byte>? _image;

    /// <summary>The peer's run.</summary>
    public ulong Origin { get; private set; }

    /// <summary>Until when the peer is trusted to send its own events.</summary>
    public MonotonicTime DirectUntil { get; set; }

    /// <summary>The request whose events wait for ancestors that another peer sends.</summary>
    public (RequestToken Request, SyncRequest Sync, MonotonicTime Deadline)? Held { get; set; }

    /// <summary>How many of the held events are applied.</summary>
    public int Delivered { get; set; }

    public long Transfer { get; private set; }

    public int ReceivedBytes => _image?.WrittenCount ?? 0;

    /// <summary>Returns the image that this request completes, if any.</summary>
    public CausalImage? Take(SyncRequest sync)
    {
        // A sender that is in touch and sends no part has given the image up.
        if (sync.Origin != Origin || (sync.Part is null ? sync.KnownOrigin != 0 : sync.Part.Transfer != Transfer))
        {
            (Origin, Transfer, _image) = (sync.Origin, sync.Part?.Transfer ?? 0, null);
        }

        if (sync.Part is not { } part || part.Offset != ReceivedBytes)
        {
            return null;
        }

        ArrayBufferWriter<byte> image = _image ?? new ArrayBufferWriter<byte>();
        image.Write(part.Content.Store.Span);
        _image = part.IsLast ? null : image;
        return part.IsLast ? part.Content with { Store = image.WrittenMemory } : null;
    }
}
