using System.Data.Common;
using ActorPhysics.Client;

namespace ActorPhysics.Entities.Events;

/// <summary>A projection could not apply an event.</summary>
/// <param name="Index">The event's place in its <see cref="EventWindow"/>.</param>
internal sealed record EventFailure(int Index, Exception Fault)
{
    public DbException? Rejection => RejectionIn(Fault);

    /// <summary>Whether an event of another entity may remove the cause. The SQL states 22 and 42 are bad data and a bad statement.</summary>
    public bool MayDependOnOrder => Rejection is { } error
        ? error is { IsTransient: false, SqlState: not (['2', '2', ..] or ['4', '2', ..]) }
        : Fault is not (RequestException or IOException or HttpRequestException or TimeoutException or OperationCanceledException);

    /// <summary>The database's error, also where Entity Framework has wrapped it.</summary>
    public static DbException? RejectionIn(Exception fault) => fault as DbException ?? fault.InnerException as DbException;
}
