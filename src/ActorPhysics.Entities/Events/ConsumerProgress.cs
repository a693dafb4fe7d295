using ActorPhysics.Client.Streams;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Events;

/// <summary>The event that a named consumer has yet to finish, as far as this process knows. It outlasts failures. Thread-safe.</summary>
internal sealed class ConsumerProgress(string type, string name)
{
    private volatile OpenEvent? _open;

    /// <param name="position">The consumer's position before the event.</param>
    public void Begin(FeedOffset position, StoredEvent stored) =>
        _open = new OpenEvent(position, (long)stored.Row.Time, HasFailed: _open is { HasFailed: true } open && open.Position == position);

    public void Fail() => _open = _open is { } open ? open with { HasFailed = true } : null;

    /// <summary>Ends the lag if the consumer has moved on, in this process or in another.</summary>
    public void NotePosition(FeedOffset position)
    {
        if (_open is { } open && open.Position < position)
        {
            _open = null;
        }
    }

    public ConsumerActivity Read(DateTimeOffset now)
    {
        OpenEvent? open = _open;
        long lagMs = open is null ? 0 : Math.Max(0, now.ToUnixTimeMilliseconds() - open.RecordedAtMs);
        return new ConsumerActivity { Type = type, Name = name, LagMs = lagMs, HasFailed = open is { HasFailed: true } };
    }

    private sealed record OpenEvent(FeedOffset Position, long RecordedAtMs, bool HasFailed);
}
