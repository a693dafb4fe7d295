using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>
/// An expiry would erase the state that a dead timer needs once it is requeued, and any timer that was due by its own time. This looks for such
/// timers, one page in each attempt. A new leader begins again.
/// </summary>
internal sealed class ExpiryChecks
{
    // By lane. Only an entity with more than a page of timers has an entry.
    private readonly Dictionary<ByteString, Progress> _open = [];

    /// <summary>Null if the entity may expire.</summary>
    public AttemptResult? HoldBack(EntityTables tables, Attempt expiry)
    {
        Progress? before = _open.GetValueOrDefault(expiry.Lane) is { } open && open.Attempt.Item.Number == expiry.Item.Number ? open : null;
        (List<TimerRow> others, string? next) = TimerRows.ReadPage(tables, expiry.Owner, before?.Next ?? "");
        others.RemoveAll(timer => timer.Name == HandlerContext.Expiry);
        if (others.Exists(timer => !timer.IsDead && timer.Due <= expiry.Item.Call.NotBefore))
        {
            return AttemptResult.Postponed(SettlementKind.Early);
        }

        string? dead = before?.Dead ?? others.Find(timer => timer.IsDead)?.Name;
        if (next is not null)
        {
            _open[expiry.Lane] = new Progress(expiry, next, dead);
            return AttemptResult.Postponed() with { GoesOnAtOnce = true };
        }

        return dead is null ? null : AttemptResult.Postponed() with { Settlement = new() { Kind = SettlementKind.Blocked, Reason = dead } };
    }

    /// <summary>Forgets the progress of a lane, unless this attempt has made it.</summary>
    public void End(Attempt attempt)
    {
        if (_open.Count > 0 && _open.GetValueOrDefault(attempt.Lane)?.Attempt != attempt)
        {
            _open.Remove(attempt.Lane);
        }
    }

    /// <param name="Next">The name of the next timer to look at.</param>
    /// <param name="Dead">The name of a dead timer before it, or null.</param>
    private sealed record Progress(Attempt Attempt, string Next, string? Dead);
}
