using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Types;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// Shows what a handler has made of its own state so far, to its reads and to those of the handlers that it calls.
/// Thread-safe.
/// </summary>
internal sealed class RunningState(Flow flow, HandlerContext context)
{
    public ByteString Key => flow.Entity!;

    /// <summary>Null if the handler has not changed it, and empty if it has deleted it.</summary>
    public async Task<ByteString?> ReadAsync()
    {
        if (flow.Turn.IsHeld)
        {
            return Write();
        }

        var written = new TaskCompletionSource<ByteString?>();
        flow.Post(() => WriteTo(written));
        return await written.Task.ConfigureAwait(false);
    }

    private void WriteTo(TaskCompletionSource<ByteString?> written)
    {
        using var scope = ContextScope.None();
        try
        {
            written.SetResult(Write());
        }
        catch (Exception fault)
        {
            written.SetException(fault);
        }
    }

    private ByteString? Write() => context.Outcome.Deleted
        ? ByteString.Empty
        : new WorkingState(context.Type, context.Id, new StoredState(context.Stored))
            .Save(context.State, evenIfUnchanged: context.Begins)?.Bytes;
}
