using ActorPhysics.Core.Time;

namespace ActorPhysics.Nodes.Requests;

/// <summary>Lets requests run in order while their bytes are below a limit. The last one may exceed it, so none is too large.</summary>
internal sealed class ByteWindow(long limitBytes)
{
    // A request may wait for a lock, and a failed replica never answers. Neither may keep the window shut.
    private static readonly TimeSpan LongestStay = TimeSpan.FromSeconds(2);

    private readonly List<HeldRequest> _running = [];

    public Queue<HeldRequest> Waiting { get; } = new();

    public long UsedBytes { get; set; }

    public bool HasRoom => UsedBytes < limitBytes;

    /// <summary>Whether a newcomer may go without overtaking anybody.</summary>
    public bool IsOpen => HasRoom && Waiting.Count == 0;

    public bool IsIdle => _running.Count == 0 && Waiting.Count == 0;

    public void Enter(HeldRequest request, MonotonicTime now)
    {
        (request.Window, request.StartedAt) = (this, now);
        UsedBytes += request.Bytes;
        _running.Add(request);
    }

    public void Leave(HeldRequest request)
    {
        request.Window = null;
        UsedBytes -= request.Bytes;
        _running.Remove(request);
    }

    public void EvictOverdue(MonotonicTime now)
    {
        while (_running is [var oldest, ..] && now.Since(oldest.StartedAt) >= LongestStay)
        {
            Leave(oldest);
        }
    }
}
