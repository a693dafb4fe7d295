using ActorPhysics.Entities.Keys;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Entities.Http.Idempotency;

/// <summary>The ids that an HTTP request draws. Thread-safe.</summary>
internal sealed class RepeatableIds
{
    private readonly Dictionary<string, Guid> _drawn = new(StringComparer.Ordinal);

    // Null until an id has been made from the key.
    private (Guid Id, long NowMs)? _use;
    private Task? _check;

    public static RepeatableIds Of(HttpContext http)
    {
        // An endpoint may make its calls in parallel, and the context is not thread-safe.
        lock (http.Features)
        {
            if (http.Features.Get<RepeatableIds>() is not { } ids)
            {
                http.Features.Set(ids = new RepeatableIds());
            }

            return ids;
        }
    }

    public Guid Draw(HttpContext http, string name)
    {
        RequestKey? key = KeyedRequest.Of(http)?.Key;
        lock (_drawn)
        {
            if (key is null)
            {
                _drawn.TryAdd(name, Guid.NewGuid());
                return _drawn[name];
            }

            TimeProvider clock = http.RequestServices?.GetService<TimeProvider>() ?? TimeProvider.System;
            _use ??= (Derive(key, http.Request, name: ""), clock.GetUtcNow().ToUnixTimeMilliseconds());
            return Derive(key, http.Request, name);
        }
    }

    /// <exception cref="EntityException">The key has made its ids over a day ago.</exception>
    public Task RequireFreshKeyAsync(EntityClient entities)
    {
        lock (_drawn)
        {
            if (_use is { } use && _check is null or { IsFaulted: true })
            {
                _check = IdNotes.RequireFreshAsync(entities, use.Id, use.NowMs);
            }

            return _check ?? Task.CompletedTask;
        }
    }

    private static Guid Derive(RequestKey key, HttpRequest request, string name)
    {
        Span<byte> bytes = key.HashWith(request.Method, request.Path.Value ?? "", name).AsSpan(0, 16);

        // Version 8 and the variant of RFC 9562, for systems that check them.
        bytes[6] = (byte)((bytes[6] & 0x0F) | 0x80);
        bytes[8] = (byte)((bytes[8] & 0x3F) | 0x80);
        return new Guid(bytes, bigEndian: true);
    }
}
