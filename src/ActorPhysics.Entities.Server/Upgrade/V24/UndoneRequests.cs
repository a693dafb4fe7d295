using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>The requests of a process that its put-backs have undone, and that no later request has repeated yet.</summary>
internal sealed class UndoneRequests(EntityWrite write, PutBackRow putBack)
{
    private StateStore Store => write.Tables.Store;

    public UnrecordedSteps? UnrecordedSteps => putBack.UnrecordedSteps;

    public static UndoneRequest At(ulong clock, ReadOnlySpan<byte> id) =>
        new() { Time = clock >> StreamRequests.ClockCounterBits, Id = ByteString.CopyFrom(id) };

    public static ulong FirstClockOf(StepRequest request) => request.FirstClock == 0 ? request.Clock : request.FirstClock;

    /// <summary>
    /// Whether a request has come to the place of <paramref name="earlier"/> by another path. Another content alone does not show that, since a
    /// request may hold the time. But this content has had another place, or a request before that place was left out.
    /// </summary>
    public bool HasShifted(StepRequest earlier, ulong content) => earlier.Content != 0 && content != 0 && content != earlier.Content
        && (earlier.IsContested || FindFirst(content) is not null || FindFirst(earlier.Label) < FirstClockOf(earlier));

    /// <summary>Removes the first request with this label, or rather one with this content too. Null if none is left.</summary>
    /// <param name="content">0 if it is unknown.</param>
    public UndoneRequest? Take(ulong label, ulong content = 0)
    {
        while (content != 0 && FindFirst(content) is { } clock)
        {
            Store.Delete(StepRequestKeys.ByLabel(write.Entity, content, clock));
            if (TakeAt(label, clock) is { } equal)
            {
                return equal;
            }
        }

        return FindFirst(label) is { } first ? TakeAt(label, first) : null;
    }

    private UndoneRequest? TakeAt(ulong label, ulong clock)
    {
        byte[] key = StepRequestKeys.ByLabel(write.Entity, label, clock);
        if (!Store.TryGet(key, out ReadOnlyMemory<byte> id))
        {
            return null;
        }

        UndoneRequest undone = At(clock, id.Span);
        Store.Delete(key);
        return undone;
    }

    /// <summary>The clock of the first undone row under a label or a content.</summary>
    private ulong? FindFirst(ulong hash)
    {
        foreach (ClockRange range in StepRequestsFeature.RangesOf(putBack))
        {
            StoreCursor row = Store.Scan(
                StepRequestKeys.ByLabel(write.Entity, hash, range.From), StepRequestKeys.ByLabel(write.Entity, hash, range.To));
            if (row.MoveNext())
            {
                return StepRequestKeys.ClockOf(row.Key, row.Value);
            }
        }

        return null;
    }
}
