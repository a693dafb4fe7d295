using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace ActorPhysics.Receivers.AspNetCore;

/// <summary>Converts an endpoint's response to an <see cref="EffectAnswer"/> and back.</summary>
internal static class RecordedResponse
{
    /// <summary>These belong to one transmission or carry credentials. The content type has its own field.</summary>
    private static readonly HashSet<string> UnrecordedHeaders = new(StringComparer.OrdinalIgnoreCase)
    {
        "Connection", "Content-Length", "Content-Type", "Date", "Keep-Alive", "Server", "Set-Cookie", "Trailer", "Transfer-Encoding", "Upgrade",
    };

    /// <summary>Runs the endpoint without sending anything. Headers of outer middleware are not recorded, since it also runs for a replay.</summary>
    public static async Task<EffectAnswer> RecordAsync(HttpContext context, RequestDelegate endpoint)
    {
        var outer = new Dictionary<string, StringValues>(context.Response.Headers, StringComparer.OrdinalIgnoreCase);
        IHttpResponseBodyFeature original = context.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
        using var body = new MemoryStream();
        var buffered = new StreamResponseBodyFeature(body);
        context.Features.Set<IHttpResponseBodyFeature>(buffered);
        try
        {
            await endpoint(context).ConfigureAwait(false);
            await buffered.CompleteAsync().ConfigureAwait(false);
        }
        finally
        {
            context.Features.Set(original);
        }

        return new EffectAnswer(context.Response.StatusCode, context.Response.ContentType ?? "", body.ToArray())
        {
            Headers = [.. context.Response.Headers
                .Where(header => !UnrecordedHeaders.Contains(header.Key) && outer.GetValueOrDefault(header.Key) != header.Value)
                .SelectMany(header => header.Value, (header, value) => KeyValuePair.Create(header.Key, value ?? ""))],
        };
    }

    public static async Task WriteAsync(HttpContext context, EffectAnswer answer)
    {
        HttpResponse response = context.Response;
        response.StatusCode = answer.Status;
        response.ContentType = answer.ContentType.Length == 0 ? null : answer.ContentType;
        foreach (IGrouping<string, string> header in answer.Headers.GroupBy(header => header.Key, header => header.Value, StringComparer.OrdinalIgnoreCase))
        {
            response.Headers[header.Key] = header.ToArray();
        }

        if (answer.Status is StatusCodes.Status204NoContent or StatusCodes.Status205ResetContent or StatusCodes.Status304NotModified)
        {
            response.ContentLength = null;
            return;
        }

        await response.Body.WriteAsync(answer.Body, context.RequestAborted).ConfigureAwait(false);
    }
}
