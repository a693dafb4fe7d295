using System.Collections.Concurrent;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// What the leaders' answers to loads have told of their shards. Thread-safe. See docs/design/entity-transactions.md.
/// </summary>
internal sealed class ShardNotes(EntityCaller caller)
{
    private static readonly TimeSpan Freshness = TimeSpan.FromMilliseconds(250);

    // Only shards in which no replica runs release 0.6.0.
    private readonly ConcurrentDictionary<GroupId, (bool HasHolds, long At)> _notes = [];

    /// <summary>Whether the key's shard takes <see cref="Hold.Yields"/>, which release 0.6.0 refuses.</summary>
    public bool IsUpgraded(ByteString key) => caller.FindGroup(key) is { } group && _notes.ContainsKey(group);

    public void OnLoaded(ByteString key, EntityRow row)
    {
        if (row.MachineVersion >= EntityVersions.Release07 && caller.FindGroup(key) is { } group)
        {
            _notes[group] = (row.HasHolds, caller.Clock.GetTimestamp());
        }
    }

    /// <summary>
    /// Returns the row from this node's replica, which may be stale. Null if the leader must be asked, as it must while
    /// a hold in the shard insists: transactions that went on passing it could starve the holder.
    /// </summary>
    public async ValueTask<EntityRow?> TryPeekAsync(ByteString key, TimeSpan timeout, CancellationToken cancellation)
    {
        if (caller.Local is not { } local || caller.FindGroup(key) is not { } group
            || !_notes.TryGetValue(group, out (bool HasHolds, long At) note) || note.HasHolds)
        {
            return null;
        }

        if (caller.Clock.GetElapsedTime(note.At) >= Freshness
            && _notes.TryUpdate(group, (HasHolds: false, caller.Clock.GetTimestamp()), note))
        {
            _ = RefreshAsync(key);
        }

        if (await local.TryPeekAsync(new EntityRequest { Key = key, Load = true }, timeout, cancellation)
            .ConfigureAwait(false) is not { } encoded)
        {
            return null;
        }

        EntityRow row = EntityRow.Parser.ParseFrom(encoded);
        row.MachineVersion = EntityVersions.Release07;
        return row;
    }

    private async Task RefreshAsync(ByteString key)
    {
        try
        {
            var load =
                new EntityCall { Key = key, Load = new Hold { RunsOnNodes = true, Yields = true, PassesQueue = true } };
            Reply<ReadOnlyMemory<byte>> row =
                await caller.SendAsync(load, caller.Client.Options.AttemptTimeout, CancellationToken.None)
                    .ConfigureAwait(false);
            OnLoaded(key, EntityRow.Parser.ParseFrom(row.Result.Span));
        }
        catch (Exception fault) when (fault is RequestException or ObjectDisposedException)
        {
            // A later load asks again.
        }
    }
}
