using ActorPhysics.Client;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <summary>
/// Gets the certificate of one call. Invariant: a reply names an entry only if that entry committed the call's outcome, or checked what it read.
/// See docs/guide/entities-certificates.md.
/// </summary>
internal sealed class CallCertificate(EntityCaller caller, ByteString key, TimeSpan timeout)
{
    private readonly TimeLimit _deadline = new(caller.Clock, timeout);
    private Reply<ReadOnlyMemory<byte>> _response;
    private bool _isRecorded;

    public void Take(Reply<ReadOnlyMemory<byte>> response, CallReply reply)
    {
        _response = response;
        _isRecorded = reply.IsRecorded;
    }

    /// <summary>A later read vouches for an outcome that is stored. It says nothing about the state that a handler has only read.</summary>
    public async Task<Reply<T>> AttachToAsync<T>(T result, CancellationToken cancellation)
    {
        if (!_response.EncodedProof.IsEmpty || !_isRecorded)
        {
            return _response.With(result);
        }

        try
        {
            // A unique value commits in a transaction, whose decision may still be on its way. A read of the key waits for that, but keeps the
            // frontier from before its wait. So only the second read's frontier is sure to cover the decision.
            var read = new EntityRequest { Key = key, Receipt = ByteString.Empty };
            await caller.AskShardAsync(read, _deadline.Remaining, cancellation).ConfigureAwait(false);
            return (await caller.AskShardAsync(read, _deadline.Remaining, cancellation).ConfigureAwait(false)).With(result);
        }
        catch (Exception fault) when (fault is RequestException or OperationCanceledException or ObjectDisposedException)
        {
            // The read's exception would tell the caller that the call had no effect.
            return _response.With(result);
        }
    }
}
