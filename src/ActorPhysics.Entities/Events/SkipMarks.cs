using System.Globalization;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Events;

/// <summary>
/// The events that an operator has told a consumer or a projection to skip. Each is an internal entity, named by the event's position in the
/// feed, because its number may come again after a restore.
/// </summary>
internal sealed class SkipMarks(EntityCaller caller, ConsumerId consumer, TimeSpan timeout)
{
    public async Task<bool> HasAsync(EventRow row) =>
        (await caller.LoadAsync(KeyOf(row.Clock, row.Group), timeout, CancellationToken.None).ConfigureAwait(false)).Version != 0;

    /// <summary>A conflict means that the mark is there already.</summary>
    public async Task AddAsync(EventRow row, CancellationToken cancellation)
    {
        var commit = new Commit { Version = caller.Runtime.NextId() | 1, Outcomes = { new Outcome { State = ByteString.CopyFromUtf8("{}") } } };
        var request = new EntityRequest { Key = KeyOf(row.Clock, row.Group), Commit = commit };
        await caller.AskShardAsync(request, timeout, cancellation).ConfigureAwait(false);
    }

    private ByteString KeyOf(ulong clock, ulong group) => ByteString.CopyFromUtf8(
        string.Create(CultureInfo.InvariantCulture, $"$skip/{consumer.Kind}/{consumer.Name}/{clock:x}-{group:x}"));
}
