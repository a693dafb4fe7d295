using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Client.Streams;

/// <summary>
/// A named reader of one stream, whose position the cluster keeps. Commit an event after processing it: what is not committed is delivered again.
/// Once the name is opened again, this instance's reads and commits throw <see cref="StreamFencedException"/>. Not thread-safe.
/// </summary>
public sealed class StreamConsumer
{
    private readonly StreamClient _streams;
    private readonly ConsumerRecord _record;

    internal StreamConsumer(StreamClient streams, string stream, ConsumerRecord record) => (_streams, Stream, _record) = (streams, stream, record);

    public string Stream { get; }

    public string Name => _record.Name.ToStringUtf8();

    /// <summary>A fencing token for systems that the consumer writes to. Each opening has a higher one.</summary>
    public long Epoch => _record.Epoch;

    /// <summary>The last sequence number that was committed.</summary>
    public long Position => _record.Position;

    /// <summary>Reads from after <see cref="Position"/> to the stream's present end.</summary>
    /// <exception cref="StreamCliffException">Events after the position are gone. To go on, open the consumer from <see cref="StreamCliffException.ResumeAt"/>.</exception>
    public IAsyncEnumerable<StreamEvent> ReadAsync(CancellationToken cancellation = default) => _streams.EnumerateAsync(Stream, Query(), isLive: false, cancellation);

    /// <summary>As <see cref="ReadAsync"/>, then waits for new events.</summary>
    public IAsyncEnumerable<StreamEvent> FollowAsync(CancellationToken cancellation = default) => _streams.EnumerateAsync(Stream, Query(), isLive: true, cancellation);

    /// <summary>Records that all events through this one are processed. The position never goes back.</summary>
    public async Task CommitAsync(long sequence, CancellationToken cancellation = default)
    {
        var request = new StreamRequest { Stream = StreamMapping.Utf8(Stream), Commit = new ConsumerRecord(_record) { Position = sequence } };
        _record.Position = (await _streams.WriteAsync(request, cancellation).ConfigureAwait(false)).Consumers[0].Position;
    }

    private ReadEvents Query() => new() { From = Position + 1, To = long.MaxValue, Limit = _streams.PageSize, Consumer = _record };
}
