using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;

namespace ActorPhysics.Simulation.Spaces.Transactions;

/// <summary>What a group still refuses after its time was set back, as its trunk tells it.</summary>
/// <param name="HasHappened">The group then finishes parts whose commit time is far ahead.</param>
internal readonly record struct ModelRewinds(bool HasHappened, LogTime FirstStart, LogTime FirstSnapshot)
{
    public ModelRewinds After(LogTime from, LogTime to)
    {
        ulong reachMs = to.UnixMilliseconds + TransactionLimits.MaxAheadMs + 1;
        ulong firstStartMs = Math.Min(reachMs, from.UnixMilliseconds - TransactionLimits.HorizonMs + 1);
        bool isShort = from.MillisecondsSince(to) <= TransactionLimits.HorizonMs;
        return Join(new ModelRewinds(HasHappened: true, new LogTime(firstStartMs), isShort ? from : new LogTime(reachMs)));
    }

    public ModelRewinds AfterCommitOutOfTime(LogTime now) =>
        Join(new ModelRewinds(HasHappened: true, default, new LogTime(now.UnixMilliseconds + TransactionLimits.MaxAheadMs)));

    public ModelRewinds Join(ModelRewinds other) =>
        new(HasHappened || other.HasHappened, LogTime.Max(FirstStart, other.FirstStart), LogTime.Max(FirstSnapshot, other.FirstSnapshot));
}
