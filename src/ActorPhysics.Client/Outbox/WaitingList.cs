using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Client.Outbox;

/// <summary>All that waits for a release. See docs/operations/rewinds.md.</summary>
public sealed class WaitingList
{
    internal WaitingList(IReadOnlyList<LostPeriod> lost, IReadOnlyList<WaitingCall> calls, long frozen)
    {
        Lost = lost;
        Calls = calls;
        Frozen = frozen;
    }

    /// <summary>One for each restore and put-back that is not released.</summary>
    public IReadOnlyList<LostPeriod> Lost { get; }

    /// <summary>By destination, and then by entity. Those of one order are in that order.</summary>
    public IReadOnlyList<WaitingCall> Calls { get; }

    /// <summary>How many entities belong to imports that have not ended.</summary>
    public long Frozen { get; }
}

/// <summary>The history that a restore or a put-back has undone.</summary>
public sealed class LostPeriod
{
    internal LostPeriod(OpenRewind rewind) => Rewind = rewind;

    /// <summary>The time of the backup; null if it is unknown, as after a forced recovery.</summary>
    public DateTimeOffset? From => TimeOf(Rewind.LostFrom);

    /// <summary>The time of the restore or put-back; null if it is unknown.</summary>
    public DateTimeOffset? To => TimeOf(Rewind.LostTo);

    internal OpenRewind Rewind { get; }

    /// <summary>How an operator names it.</summary>
    internal string Name => NameOf(Rewind.Id);

    internal static string NameOf(ulong rewind) => rewind switch
    {
        0 => "restore",
        1 => "upgrade",
        _ => $"{rewind:x16}",
    };

    private static DateTimeOffset? TimeOf(ulong ms) =>
        ms == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds((long)ms);
}

/// <summary>A call, an effect, or a message to an entity that was not put back.</summary>
public sealed class WaitingCall
{
    internal WaitingCall(GroupId group, WaitingItem item)
    {
        Group = group;
        Item = item;
    }

    /// <summary>The name of the other system, or <c>$entity</c> for a message.</summary>
    public string Destination => Item.Queue;

    /// <summary>The sender as <c>type/id</c>. For an effect it is the key of its command, or empty.</summary>
    public string Entity => Item.Owner.ToStringUtf8();

    /// <summary>The entity that a message goes to; null for a call.</summary>
    public string? Receiver => Item.Receiver.IsEmpty ? null : Item.Receiver.ToStringUtf8();

    /// <summary>The idempotency key that the other system gets.</summary>
    public string Key => Item.Key;

    /// <summary>The name of the request's type; empty for an effect.</summary>
    public string RequestType => Item.RequestName;

    /// <summary>Usually JSON. It is empty if its entity has been erased.</summary>
    public string Request => Item.Request.ToStringUtf8();

    /// <summary>When it was queued.</summary>
    public DateTimeOffset Since => DateTimeOffset.FromUnixTimeMilliseconds((long)Item.Since);

    /// <summary>Whether it is released itself, and waits only behind an earlier one of its order.</summary>
    public bool IsReleased => Item.IsReleased;

    internal GroupId Group { get; }

    internal WaitingItem Item { get; }
}
