using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.AspNetCore;

/// <summary>Tells a caller what is wrong with its request. That is no error in the log.</summary>
internal static class BadRequests
{
    // .NET adds these for the service's developer, and a caller cannot act on them.
    private static readonly string[] Advice = [" Consider updating its nullability annotation.", " Change the reader options."];

    public static async Task ExplainAsync(HttpContext http, RequestDelegate next)
    {
        try
        {
            await next(http).ConfigureAwait(false);
        }
        catch (BadHttpRequestException mistake) when (!http.Response.HasStarted)
        {
            await Results.Problem(DetailOf(mistake), statusCode: mistake.StatusCode).ExecuteAsync(http).ConfigureAwait(false);
        }
    }

    private static string DetailOf(BadHttpRequestException mistake)
    {
        if (mistake.InnerException is JsonException json)
        {
            // For a constructor's parameter, .NET names the enclosing type in place of the value's.
            string reason = json.Message.StartsWith("The JSON value could not be converted", StringComparison.Ordinal)
                ? "The value has the wrong type or format, or is out of range."
                : Advice.Aggregate(json.Message, (text, advice) => text.Replace(advice, "", StringComparison.Ordinal));
            return $"The body is wrong at {json.Path ?? "$"}. {reason}";
        }

        // Only the text tells this case from the others.
        return mistake.Message.Contains("no body was provided", StringComparison.Ordinal) ? "The request needs a body in JSON." : mistake.Message;
    }
}
