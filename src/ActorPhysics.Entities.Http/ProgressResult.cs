using System.Text.Json;
using ActorPhysics.Entities.Progress;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Entities.Http;

/// <summary>The progress of an entity's calls as server-sent events. See docs/guide/entities-progress.md.</summary>
internal sealed class ProgressResult(ProgressReader reader) : IResult
{
    public async Task ExecuteAsync(HttpContext httpContext)
    {
        await reader.RequireAccessAsync(httpContext.RequestAborted).ConfigureAwait(false);
        using var output = new EventStream(httpContext);
        string currentCall = "";

        // A new reader has no place in the stream until a leader has answered, and could miss a call that it makes before that.
        bool isReady = !string.IsNullOrEmpty(output.LastEventId);
        await output.CopyAsync(isReady ? "ready" : null, reader.ReadJsonAsync(output.LastEventId, output.Ending), WriteAsync).ConfigureAwait(false);

        async Task WriteAsync(CallProgress<string> news)
        {
            if (!isReady)
            {
                isReady = true;
                await output.WriteAsync("ready", "{}", id: null).ConfigureAwait(false);
            }

            if (news.Kind != ProgressKind.Pieces)
            {
                currentCall = news.Kind == ProgressKind.Reset ? news.Call : currentCall;
                await output.WriteAsync(NameOf(news.Kind), Describe(news), news.Token).ConfigureAwait(false);
                return;
            }

            if (news.Pieces is not [var array])
            {
                await output.RenewIdAsync(news.Token).ConfigureAwait(false);
                return;
            }

            if (news.Call != currentCall)
            {
                currentCall = news.Call;
                await output.WriteAsync("call", Describe(news), id: null).ConfigureAwait(false);
            }

            await output.WriteAsync(name: null, array, news.Token).ConfigureAwait(false);
        }
    }

    private static string NameOf(ProgressKind kind) => kind switch
    {
        ProgressKind.Reset => "reset",
        ProgressKind.End => "end",
        _ => "gap",
    };

    private static string Describe(CallProgress<string> news) =>
        JsonSerializer.Serialize(new { news.Call, news.Destination, news.Name, news.Attempt }, JsonSerializerOptions.Web);
}
