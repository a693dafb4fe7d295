using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Machines;

/// <summary>A machine with work that falls due without any command. The leader then logs its time, and every replica does the work at that entry.</summary>
internal interface ITimedMachine
{
    /// <summary><see cref="LogTime.Never"/> when nothing is pending. Read after every batch.</summary>
    LogTime NextDue { get; }

    /// <summary>Does a bounded part of the work that is due.</summary>
    void OnTime(LogTime now)
    {
    }

    /// <summary>As <see cref="OnTime"/>, for work that depends on the entry or on the machine's version. It follows that call.</summary>
    void OnEntryOfTime(in ApplyContext context)
    {
    }

    /// <summary>
    /// The log's time was set back, because a wrong clock had moved it ahead. Later entries carry times from <paramref name="now"/> on.
    /// </summary>
    void OnTimeRewound(LogTime now)
    {
    }

    /// <summary>Gives the log's time, which the next query may report. It must not decide any state.</summary>
    void BeforeQuery(LogTime now)
    {
    }

    /// <summary>Hands a bounded number of effects that are due to the outbox, each with the key that it moves with.</summary>
    IReadOnlyList<(SpaceKey Owner, EmittedEffect Effect)> TakeDueEffects(LogTime now) => [];
}
