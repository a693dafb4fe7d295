using System.Runtime.ExceptionServices;
using System.Security.Claims;
using ActorPhysics.Client;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Wire.Outbox;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace ActorPhysics.Entities.Http.Idempotency;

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
        Subject = $"{request.Method} {request.PathBase}{request.Path}";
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

    protected override Task PrepareAsync(EntityClient entities) => _ids.RequireFreshKeyAsync(entities);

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
            await scope.CheckAnswerAsync(http, next).ConfigureAwait(false);
        }
        finally
        {
            http.Features.Set<RequestScope>(null);
            scope.LetGoOf(http);
        }
    }

    /// <summary>Whether the status tells the client that its request is wrong, and that a repeat is useless.</summary>
    private static bool IsFinalRefusal(int status) => status is >= 400 and < 500
        and not (StatusCodes.Status408RequestTimeout or StatusCodes.Status429TooManyRequests);

    /// <summary>
    /// An endpoint may refuse a request because of states that the first copy of this request has changed. The client
    /// would conclude that nothing has happened, so it is told of that copy instead.
    /// </summary>
    private async Task CheckAnswerAsync(HttpContext http, RequestDelegate next)
    {
        Task<RequestException?>? objection = null;
        IHttpResponseBodyFeature original = http.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
        var response = new CheckedResponse(original, NeedsCheck, MayStandAsync);
        http.Response.OnStarting(CorrectLateStatusAsync);
        http.Features.Set<IHttpResponseBodyFeature>(response);

        // After an exception the check stays in place, for whichever handler writes the response.
        await next(http).ConfigureAwait(false);
        await response.ChooseAsync().ConfigureAwait(false);
        http.Features.Set(original);
        if (HasRead && http.Response.StatusCode < StatusCodes.Status400BadRequest)
        {
            // The check is for the log alone, so the client does not wait for it.
            http.Response.OnCompleted(ReportMissedChangeAsync);
        }

        bool NeedsCheck() => HasRead && IsFinalRefusal(http.Response.StatusCode);

        Task<RequestException?> ObjectionAsync() => objection ??= FindObjectionAsync(http.Response.StatusCode);

        async Task<bool> MayStandAsync()
        {
            if (await ObjectionAsync().ConfigureAwait(false) is not { } failure)
            {
                return true;
            }

            IHttpResponseBodyFeature? innermost = http.Features.Get<IHttpResponseBodyFeature>();
            http.Features.Set(original);
            http.Response.Clear();
            await Problems.WriteAsync(http, failure, afterEffects: true).ConfigureAwait(false);
            http.Features.Set(innermost);
            return false;
        }

        // A status that is set after the first bytes comes too late to replace those.
        async Task CorrectLateStatusAsync()
        {
            if (NeedsCheck() && await ObjectionAsync().ConfigureAwait(false) is { } failure)
            {
                Problems.SetHeaders(http, failure, afterEffects: true);
            }
        }
    }

    /// <summary>Null if a refusal with this status may stand.</summary>
    private async Task<RequestException?> FindObjectionAsync(int status)
    {
        // A caller who lacks a right may get it, and a GET is repeated in order to get another answer.
        bool closesKey =
            !_isSafe && status is not (StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden);
        try
        {
            return await MissesChangeAsync(closesKey).ConfigureAwait(false)
                ? new EntityException(
                    EntityFailure.KeyReused,
                    "An earlier request with this Idempotency-Key has taken effect, or may have, "
                    + "and this one would be refused.")
                : null;
        }
        catch (Exception fault) when (Problems.AsFailure(fault) is { } failure)
        {
            return failure;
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
