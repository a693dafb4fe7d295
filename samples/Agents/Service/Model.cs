using System.ClientModel;
using System.Net.Http.Headers;

namespace ActorPhysics.Samples.Agents;

/// <summary>Asks the model about one message, or about all messages in the calling entity's list of that name.</summary>
public sealed record Prompt(string Instructions, ChatMessage? Message = null, string? List = null, bool OffersTools = false) : IRequest<ChatMessage>;

internal sealed class Model(IChatClient client, FileStore files)
{
    public const string Destination = "model";

    public async Task<ChatMessage> CompleteAsync(Prompt prompt, CallAttempt call)
    {
        EntityRef caller = call.Entities.Get(call.EntityType, call.EntityId);
        List<ChatMessage> messages = prompt.List is null
            ? [prompt.Message!]
            : await caller.ReadListAsync<ChatMessage>(prompt.List, from: 0, call.Cancellation).ToListAsync(call.Cancellation);
        messages = await messages.ToAsyncEnumerable().Select(files.LoadAsync).ToListAsync(call.Cancellation); // Plumbing
        var options = new ChatOptions { Instructions = prompt.Instructions, Tools = prompt.OffersTools ? Tools.Declarations : null };
        try
        {
            return await files.StoreIfLargeAsync(await StreamAsync(messages, options, call));
        }
        catch (ClientResultException failure) when (failure.Status == StatusCodes.Status429TooManyRequests)
        {
            failure.GetRawResponse()!.Headers.TryGetValue("Retry-After", out string? header);
            TimeSpan? pause = RetryConditionHeaderValue.TryParse(header, out RetryConditionHeaderValue? retry) ? retry.Delta : null;
            throw new RetryLaterException(pause ?? TimeSpan.FromSeconds(10), "The provider is busy.");
        }
        catch (ClientResultException failure) when (failure.Status is >= 400 and < 500 and not StatusCodes.Status408RequestTimeout)
        {
            throw new RefusedException(failure.Message);
        }
    }

    private async Task<ChatMessage> StreamAsync(List<ChatMessage> messages, ChatOptions options, CallAttempt call)
    {
        List<ChatResponseUpdate> received = [];
        await foreach (ChatResponseUpdate update in client.GetStreamingResponseAsync(messages, options, call.Cancellation))
        {
            call.Report(update.Text);
            received.Add(update);
        }

        var response = received.ToChatResponse();
        return response.FinishReason is null
            ? throw new IOException("The provider's stream ended before the reply did.")
            : new ChatMessage(ChatRole.Assistant, [.. response.Messages.SelectMany(message => message.Contents)]);
    }
}
