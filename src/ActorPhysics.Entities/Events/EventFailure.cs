using System.Data.Common;
using ActorPhysics.Client;

namespace ActorPhysics.Entities.Events;

/// <summary>A projection could not apply an event.</summary>
/// <param name="Index">The event's place in its <see cref="EventWindow"/>.</param>
internal sealed record EventFailure(int Index, Exception Fault)
{
    public DbException? Rejection => RejectionIn(Fault);

    /// <summary>Whether a deferred constraint has refused the commit. The index is then that of the first event of a transaction.</summary>
    public bool IsOfCommit { get; init; }

    /// <summary>Tells rejections apart. The message names a unique constraint, and other messages may differ from try to try.</summary>
    public string Cause => ConstraintErrors.IsOfUniqueValue(Rejection) ? Rejection!.Message : $"{Rejection?.SqlState}";

    /// <summary>Whether an event of another entity may remove the cause. The SQL states 22 and 42 are bad data and a bad statement.</summary>
    public bool MayDependOnOrder => IsLasting && Rejection?.SqlState is not (['2', '2', ..] or ['4', '2', ..]);

    /// <summary>False for an outage or a cancellation.</summary>
    public bool IsLasting => Rejection is { } error
        ? !error.IsTransient
        : Fault is not (RequestException or IOException or HttpRequestException or TimeoutException or OperationCanceledException);

    /// <summary>The database's error, also where Entity Framework has wrapped it.</summary>
    public static DbException? RejectionIn(Exception fault) => fault as DbException ?? fault.InnerException as DbException;
}
