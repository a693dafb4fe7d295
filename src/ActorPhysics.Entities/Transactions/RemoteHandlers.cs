using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>Has the nodes run the handlers of a transaction, for a client that has only the contracts.</summary>
internal static class RemoteHandlers
{
    /// <summary>Throws what the handler threw.</summary>
    public static async Task<HandlerResult> RunAsync(
        EntityCaller caller, EntityCopy copy, Message message, TimeLimit limit, CancellationToken cancellation)
    {
        StoredState before = copy.State;
        ulong version = copy.Row!.Version;
        var trial = new Trial { Message = message, Version = version, State = before.Bytes, Collections = { before.Items?.ToStates() ?? [] } };
        TrialResult result;
        try
        {
            var call = new EntityCall { Key = copy.Key, Trial = trial };
            result = TrialResult.Parser.ParseFrom((await caller.SendAsync(call, limit.Remaining, cancellation).ConfigureAwait(false)).Result.Span);
        }
        catch (OutcomeUnknownException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new RequestTimedOutException($"The transaction got no reply from '{copy.Key.ToStringUtf8()}'.");
        }

        Outcome outcome = result.Outcome;
        outcome.Reply.Unwrap(codec: null);
        Commit commit = copy.Commit!;
        commit.Indexes.AddRange([.. result.Declarations.Indexes.Except(commit.Indexes, StringComparer.Ordinal)]);
        commit.OrderedIndexes.AddRange([.. result.Declarations.OrderedIndexes.Except(commit.OrderedIndexes, StringComparer.Ordinal)]);

        ByteString state = outcome.StateAfter(before.Bytes);
        EntityItems? items = state.IsEmpty || outcome is { Erases: true, Collections.Count: 0 } ? null
            : outcome.Collections.Count == 0 ? before.Items
            : EntityItems.Of(result.Collections, version, read => EntityCopy.ReadItemsAsync(caller, copy.Key, read));
        return new(outcome, new StoredState(state, Items: items), [.. result.Claims]);
    }
}
