using ActorPhysics.Client;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>Tells a process that is gone from one that has yet to begin. Its timeline outlasts a deletion, and an erasure leaves a mark.</summary>
internal static class DeletedProcess
{
    public static RefusedException Refusal(ByteString key) => new($"'{key.ToStringUtf8()}' was deleted, so it has no final state.");

    public static async Task ThrowIfGoneAsync(EntityClient entities, ByteString key, CancellationToken cancellation)
    {
        // The row is read last, because the process may begin between the two reads.
        if (await HasBegunAsync(entities, key, cancellation).ConfigureAwait(false)
            && await entities.Caller.LoadAsync(key, entities.Timeout, cancellation).ConfigureAwait(false) is { Version: 0 })
        {
            throw Refusal(key);
        }
    }

    private static async Task<bool> HasBegunAsync(EntityClient entities, ByteString key, CancellationToken cancellation)
    {
        var query = new EntityRequest { Key = key, History = new ReadHistory() };
        while (true)
        {
            Reply<ReadOnlyMemory<byte>> reply = await entities.Caller.AskShardAsync(query, entities.Timeout, cancellation).ConfigureAwait(false);
            HistoryPage page = HistoryPage.Parser.ParseFrom(reply.Result.Span);
            bool hasBegun = page.Events.Any(static row => row.Event.Name is StepItems.EnteredEvent or "");
            if (hasBegun || !page.HasMore)
            {
                return hasBegun;
            }

            query.History.After = page.Events[^1].Number;
        }
    }
}
