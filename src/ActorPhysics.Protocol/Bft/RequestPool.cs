using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Bft;

internal enum RequestAdmission
{
    Accepted,
    TooLarge,
    Stale,
    Full,
    BadSignature,
}

/// <summary>The verified requests that wait for a block, oldest first.</summary>
internal sealed class RequestPool(BftGroup group, BftOptions options)
{
    private const int MaxRequests = 4096;
    private const int MaxForwardedPerMember = 4;

    // Shorter than a request's lifetime, so that a leader whose clock differs still takes what a member forwards.
    private const ulong MaxClientSkewMs = BftOptions.RequestLifetimeMs - (4 * BftOptions.MaxClockSkewMs);

    private readonly OrderedDictionary<Digest, (SignedRequest Request, NodeId Forwarder, long SinceTick)> _waiting = [];
    private readonly HashSet<Digest> _committed = [];
    private readonly Queue<Digest> _committedOrder = new();
    private long _bytes;
    private long _ticks;
    private BftGroup _group = group;

    public int Count => _waiting.Count;

    public SignedRequest? Oldest => Count == 0 ? null : _waiting.GetAt(0).Value.Request;

    public long OldestAgeTicks => Count == 0 ? 0 : _ticks - _waiting.GetAt(0).Value.SinceTick;

    public bool Contains(SignedRequest request) => _waiting.ContainsKey(request.Digest);

    /// <param name="forwarder"><c>default</c> for a client.</param>
    /// <param name="isLeader">A leader orders a forwarded request even a second time, because the forwarder would otherwise blame it.</param>
    public RequestAdmission Add(SignedRequest request, LogTime now, NodeId forwarder, bool isLeader)
    {
        bool isOwed = isLeader && forwarder != default;
        if (Contains(request) || (!isOwed && _committed.Contains(request.Digest)))
        {
            return RequestAdmission.Accepted;
        }

        RequestAdmission admission = request.SizeBytes > options.MaxRequestBytes ? RequestAdmission.TooLarge
            : !BftOptions.AreWithin(isOwed ? BftOptions.RequestLifetimeMs : MaxClientSkewMs, request.Time, now) ? RequestAdmission.Stale
            : IsFullFor(forwarder) ? RequestAdmission.Full
            : !_group.IsValid(request) ? RequestAdmission.BadSignature
            : RequestAdmission.Accepted;
        if (admission == RequestAdmission.Accepted)
        {
            _waiting.Add(request.Digest, (request, forwarder, _ticks));
            _bytes += request.SizeBytes;
        }

        return admission;
    }

    /// <summary>A key change gets a block of its own, which keeps its proof small.</summary>
    public SignedRequest[] NextBatch(LogTime now)
    {
        IEnumerable<SignedRequest> fresh = _waiting.Values.Select(waiting => waiting.Request).Where(request => IsFresh(request, now));
        return fresh.FirstOrDefault() is { IsKeyChange: true } change ? [change] : options.TakeBatch(fresh.TakeWhile(request => !request.IsKeyChange), request => request.SizeBytes);
    }

    /// <summary>The changes that wait have lost their number to the one that was made.</summary>
    public void OnKeyChanged(BftGroup changed)
    {
        _group = changed;
        Array.ForEach([.. _waiting.Values.Select(waiting => waiting.Request).Where(request => request.IsKeyChange)], Remove);
    }

    public static bool IsFresh(SignedRequest request, LogTime now) => BftOptions.AreWithin(BftOptions.RequestLifetimeMs, request.Time, now);

    /// <summary>Remembers the requests for a while, because a client's copy may arrive after the block.</summary>
    public void Committed(Block block)
    {
        foreach (SignedRequest request in block.Requests)
        {
            Remove(request);
            if (_committed.Add(request.Digest))
            {
                _committedOrder.Enqueue(request.Digest);
            }
        }

        while (_committedOrder.Count > MaxRequests)
        {
            _committed.Remove(_committedOrder.Dequeue());
        }
    }

    /// <summary>Ages the requests, and drops those that no block may hold any more.</summary>
    public void Tick(LogTime now)
    {
        _ticks++;
        while (Oldest is { } oldest && !IsFresh(oldest, now))
        {
            Remove(oldest);
        }
    }

    public void Clear()
    {
        _waiting.Clear();
        _bytes = 0;
    }

    private bool IsFullFor(NodeId forwarder) => forwarder == default
        ? Count >= MaxRequests || _bytes >= options.MaxPoolBytes
        : _waiting.Values.Count(waiting => waiting.Forwarder == forwarder) >= MaxForwardedPerMember;

    private void Remove(SignedRequest request) => _bytes -= _waiting.Remove(request.Digest) ? request.SizeBytes : 0;
}
