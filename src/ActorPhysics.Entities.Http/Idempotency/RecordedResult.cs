using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.Abstractions;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Primitives;

namespace ActorPhysics.Entities.Http.Idempotency;

/// <summary>The response that a result of a minimal API or a controller writes, as data.</summary>
internal sealed class RecordedResult(int? statusCode, Dictionary<string, string?[]> headers, byte[] body)
    : ActionResult, IResult, IStatusCodeHttpResult
{
    public int? StatusCode => statusCode;
    public Dictionary<string, string?[]> Headers => headers;
    public byte[] Body => body;

    /// <summary>Runs the result against a copy of the request, so that nothing reaches the client before the commit.</summary>
    /// <param name="result">An <see cref="IResult"/> or an <see cref="IActionResult"/>.</param>
    public static async Task<RecordedResult> OfAsync(object result, HttpContext http)
    {
        using var written = new MemoryStream();
        HttpContext copy = CopyOf(http);
        copy.Response.Body = written;
        Task writing = result is IResult minimal
            ? minimal.ExecuteAsync(copy)
            : ((IActionResult)result).ExecuteResultAsync(new ActionContext(copy, copy.GetRouteData(), new ActionDescriptor()));
        await writing.ConfigureAwait(false);
        await copy.Response.CompleteAsync().ConfigureAwait(false);
        Dictionary<string, string?[]> headers =
            copy.Response.Headers.ToDictionary(header => header.Key, header => header.Value.ToArray(), StringComparer.OrdinalIgnoreCase);
        return new RecordedResult(copy.Response.StatusCode, headers, written.ToArray());
    }

    public override Task ExecuteResultAsync(ActionContext context) => ExecuteAsync(context.HttpContext);

    public async Task ExecuteAsync(HttpContext httpContext)
    {
        HttpResponse response = httpContext.Response;
        response.StatusCode = statusCode ?? response.StatusCode;
        foreach ((string name, string?[] values) in headers)
        {
            response.Headers[name] = values;
        }

        if (body.Length > 0)
        {
            await response.Body.WriteAsync(body, httpContext.RequestAborted).ConfigureAwait(false);
        }
    }

    private static DefaultHttpContext CopyOf(HttpContext http)
    {
        var copy = new DefaultHttpContext
        {
            RequestServices = http.RequestServices,
            RequestAborted = http.RequestAborted,
            User = http.User,
            TraceIdentifier = http.TraceIdentifier,
            Request =
            {
                Method = http.Request.Method,
                Scheme = http.Request.Scheme,
                PathBase = http.Request.PathBase,
                Path = http.Request.Path,
                QueryString = http.Request.QueryString,
                RouteValues = http.Request.RouteValues,
            },
        };
        copy.SetEndpoint(http.GetEndpoint());
        foreach ((string name, StringValues values) in http.Request.Headers)
        {
            copy.Request.Headers[name] = values;
        }

        return copy;
    }
}
