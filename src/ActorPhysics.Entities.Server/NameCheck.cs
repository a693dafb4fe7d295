using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server;

/// <summary>
/// Lets the calls of a type wait until <see cref="StoredNames"/> knows that it is not the new name of another.
/// </summary>
internal static class NameCheck
{
    /// <summary>Whether the entity's calls must wait for the check. Used on the shard's loop.</summary>
    public static bool IsPending(EntityShard shard, ByteString key, out Task check)
    {
        check = shard.Runtime.Names.Check();
        if (check.IsCompletedSuccessfully)
        {
            return false;
        }

        // A type that has data is not new, so it is served while another shard is down.
        ByteString type = ByteString.CopyFrom(EntityRequests.TypeOf(key.Span));
        return shard.Read(tables => tables.Catalog.Rows.FirstOrDefault(IsInUse)) is null;

        bool IsInUse(TypeRow row) => row.Name == type && row.Entities > 0;
    }

    public static void ContinueAfter(Task check, EntityShard shard, Action<PeerAnswer> then) => _ = check.ContinueWith(
        _ => shard.Post(() => then(check.Exception is null
            ? new PeerAnswer(ResponseOutcome.Ok, ReadOnlyMemory<byte>.Empty, "")
            : PeerAnswer.Failed(ResponseOutcome.Unavailable, StoredNames.NotCheckedInTime().Message))),
        CancellationToken.None,
        TaskContinuationOptions.ExecuteSynchronously,
        TaskScheduler.Default);
}
