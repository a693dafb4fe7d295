using ActorPhysics.Entities.Overload;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Entities.Http.Overload;

/// <summary>The gate of a route, and those of its hot entities, whose queues must not hold up its other requests. Thread-safe.</summary>
internal sealed class RouteGates(AdmissionGate gate, TimeProvider clock)
{
    private const int MaxHotEntities = 16;
    private const int MaxBodyBytes = 4096;

    private static readonly TimeSpan CoolsAfter = TimeSpan.FromSeconds(10);

    private readonly Lock _changing = new();
    private volatile HotEntity[] _hot = [];

    public AdmissionGate Gate => gate;

    /// <summary>Null until a response has shown it.</summary>
    public bool? ServesStreams { get; set; }

    /// <summary>Returns the hot entity that the request names, if there is one.</summary>
    public async ValueTask<HotEntity?> FindHotAsync(HttpRequest request)
    {
        ReadOnlyMemory<byte>? body = null;
        foreach (HotEntity entity in _hot)
        {
            if (!IsHot(entity))
            {
                DropCooled();
            }
            else if (entity.IsNamedByUrl ? entity.IsIn(request) : entity.IsIn((body ??= await PeekAsync(request).ConfigureAwait(false)).Span))
            {
                return entity;
            }
        }

        return null;
    }

    /// <summary>The request has come to an entity at which this process's calls pile up.</summary>
    public void OnCrowded(string key, HttpRequest request)
    {
        string id = key[(key.IndexOf('/', StringComparison.Ordinal) + 1)..];
        lock (_changing)
        {
            if (Array.Find(_hot, entity => entity.Id == id) is { } known)
            {
                known.CrowdedAt = clock.GetTimestamp();
            }
            else if (_hot.Length < MaxHotEntities)
            {
                _hot = [.. _hot, new HotEntity(id, request, gate.SplitOff()) { CrowdedAt = clock.GetTimestamp() }];
            }
        }
    }

    /// <summary>Reads the start of a body in JSON, and leaves all of it for the endpoint.</summary>
    private static async ValueTask<ReadOnlyMemory<byte>> PeekAsync(HttpRequest request)
    {
        if (request.ContentLength is 0 or > MaxBodyBytes || !request.HasJsonContentType())
        {
            return default;
        }

        byte[] start = new byte[request.ContentLength ?? MaxBodyBytes];

        // Past its threshold the buffer would move to a file, and a container may have no folder for that.
        request.EnableBuffering(bufferThreshold: int.MaxValue);
        long position = request.Body.Position;
        try
        {
            CancellationToken left = request.HttpContext.RequestAborted;
            return start.AsMemory(0, await request.Body.ReadAtLeastAsync(start, start.Length, throwOnEndOfStream: false, left).ConfigureAwait(false));
        }
        catch (Exception fault) when (fault is IOException or OperationCanceledException)
        {
            // The endpoint meets the same failure, and reports it as it always does.
            return default;
        }
        finally
        {
            request.Body.Position = position;
        }
    }

    private bool IsHot(HotEntity entity) => clock.GetElapsedTime(entity.CrowdedAt) < CoolsAfter;

    private void DropCooled()
    {
        lock (_changing)
        {
            _hot = Array.FindAll(_hot, IsHot);
        }
    }
}
