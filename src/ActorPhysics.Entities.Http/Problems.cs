using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Outbox;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Http;

/// <summary>Turns the failures of calls into problem details (RFC 9457).</summary>
internal static partial class Problems
{
    /// <summary>The middleware.</summary>
    public static async Task ExplainFailuresAsync(HttpContext http, RequestDelegate next)
    {
        var earlier = EffectWatch.Begin();
        try
        {
            await next(http).ConfigureAwait(false);
        }
        catch (RequestException) when (http.RequestAborted.IsCancellationRequested)
        {
            http.Abort();
        }
        catch (Exception fault) when (AsFailure(fault) is { } failure && !http.Response.HasStarted)
        {
            await WriteAsync(http, failure, earlier.MayHaveTakenEffect).ConfigureAwait(false);
        }
    }

    /// <summary>Null if the fault is not that of a call.</summary>
    public static RequestException? AsFailure(Exception fault) => fault switch
    {
        RequestException failure => failure,
        ObjectDisposedException { ObjectName: nameof(ActorPhysicsClient) } =>
            new OutcomeUnknownException(UnknownCause.ClientClosed, "The node has stopped."),
        _ => null,
    };

    /// <param name="afterEffects">Whether an earlier call of the request may have changed something.</param>
    public static Task WriteAsync(HttpContext http, RequestException failure, bool afterEffects) =>
        SetHeaders(http, failure, afterEffects).ExecuteAsync(http);

    /// <summary>Sets the status too, and returns the body that belongs to it.</summary>
    public static IResult SetHeaders(HttpContext http, RequestException failure, bool afterEffects)
    {
        // What holds the key may be an earlier run of this very request.
        bool isKeyReused = failure is EntityException { Failure: EntityFailure.KeyReused };
        bool mayHaveTakenEffect = failure.MayHaveTakenEffect || afterEffects || isKeyReused;
        (int status, string detail) = ProblemOf(failure, mayHaveTakenEffect);
        if (status >= StatusCodes.Status500InternalServerError && failure is not OverloadedException)
        {
            ILoggerFactory loggers = http.RequestServices.GetRequiredService<ILoggerFactory>();
            RequestFailed(loggers.CreateLogger("ActorPhysics.Http"), failure, http.Request.Path);
        }

        http.Response.StatusCode = status;
        http.Response.Headers.RetryAfter = status == StatusCodes.Status503ServiceUnavailable ? "1" : null;
        http.Response.Headers[EffectHeaders.KeyReused] = isKeyReused ? "true" : null;
        return TypedResults
            .Problem(detail, statusCode: status, extensions: [new("mayHaveTakenEffect", mayHaveTakenEffect)]);
    }

    private static (int Status, string Detail) ProblemOf(RequestException failure, bool mayHaveTakenEffect) =>
        (failure as EntityException)?.Failure switch
        {
            _ when failure is RefusedException => (StatusCodes.Status409Conflict, failure.Message),
            EntityFailure.InvalidRequest => (StatusCodes.Status400BadRequest, failure.Message),
            EntityFailure.Cliff => (StatusCodes.Status410Gone, failure.Message),
            EntityFailure.TooLarge => (StatusCodes.Status413PayloadTooLarge, failure.Message),
            EntityFailure.KeyReused => (StatusCodes.Status422UnprocessableEntity, failure.Message),
            EntityFailure.HandlerFailed or EntityFailure.NotStorable or EntityFailure.SetAside => (
                StatusCodes.Status500InternalServerError,
                "The request failed" + (mayHaveTakenEffect ? " midway." : ", and changed nothing.")),
            _ when mayHaveTakenEffect => (
                StatusCodes.Status504GatewayTimeout,
                "The request may have taken effect. It is safe to repeat only under the same Idempotency-Key."),
            _ => (StatusCodes.Status503ServiceUnavailable, "The request cannot be served now, and changed nothing."),
        };

    [LoggerMessage(Level = LogLevel.Warning, Message = "The request to {Path} failed")]
    private static partial void RequestFailed(ILogger logger, Exception failure, PathString path);
}
