using System.Runtime.ExceptionServices;
using System.Security.Claims;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Wire.Outbox;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace ActorPhysics.Http.Idempotency;

/// <summary>Gives the calls and transactions of an HTTP request their keys from its <c>Idempotency-Key</c>.</summary>
internal sealed class RequestScope : KeyScope
{
    private readonly StringValues _header;
    private readonly string _target;
    private readonly bool _isSafe;
    private readonly HashedBody? _body;
    private readonly RepeatableIds _ids;
    private readonly Lock _gate = new();

    // The server reuses the context for another request, while a task of this one may still make calls.
    private Func<CallerIdentity> _findCaller;

    private RequestScope(HttpContext http, StringValues header)
        : base("request")
    {
        HttpRequest request = http.Request;
        _header = header;
        _target = $"{request.Method} {request.PathBase}{request.Path}{request.QueryString}";
        _isSafe = HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);
        _ids = RepeatableIds.Of(http);
        _findCaller = () => CallerIdentity.Of(http);

        // A multipart body has a new boundary in each repeat, and one that can seek may be read several times.
        if (!request.Body.CanSeek
            && request.ContentType?.StartsWith("multipart/", StringComparison.OrdinalIgnoreCase) != true)
        {
            request.Body = _body = new HashedBody(request.Body, request.ContentLength);
        }
    }

    /// <summary>A client may send one key with all requests, and still expect a GET to show the present.</summary>
    protected override bool KeepsAllReplies => !_isSafe;

    /// <summary>The middleware. It may stand in the pipeline several times.</summary>
    public static Task InvokeAsync(HttpContext http, RequestDelegate next) =>
        http.Request.Headers.TryGetValue(EffectHeaders.IdempotencyKey, out StringValues header)
            && http.Features.Get<RequestScope>() is null
            ? RunAsync(http, header, next)
            : next(http);

    public override Task PrepareAsync(EntityClient entities) => _ids.RequireFreshKeyAsync(entities);

    protected override (string Caller, ByteString Request, ByteString Body) Identify()
    {
        CallerIdentity caller;
        lock (_gate)
        {
            caller = _findCaller();
        }

        // Callers who may be the same share their slots, and differ in the fingerprint. So the second one is refused.
        ByteString request = Hash(_target, caller.Text, caller.UnknownClaims);
        string owner = $"{RequestKey.Parse(_header)}\n{caller.Core}";
        return (_isSafe ? $"{owner}\n{_target}" : owner, request, _body?.Hash ?? ByteString.Empty);
    }

    private static async Task RunAsync(HttpContext http, StringValues header, RequestDelegate next)
    {
        using var scope = new RequestScope(http, header);
        http.Features.Set(scope);
        try
        {
            await next(http).ConfigureAwait(false);
        }
        finally
        {
            http.Features.Set<RequestScope>(null);
            scope.LetGoOf(http);
        }
    }

    private void LetGoOf(HttpContext http)
    {
        lock (_gate)
        {
            try
            {
                ClaimsPrincipal user = http.User;
                string? named = CallerIdentity.NameByApplication(http);
                _findCaller = () => CallerIdentity.Of(user, named);
            }
            catch (Exception fault)
            {
                // The application's function may not expect this request, which most likely makes no further call.
                _findCaller = () =>
                {
                    ExceptionDispatchInfo.Throw(fault);
                    return null;
                };
            }
        }
    }
}
