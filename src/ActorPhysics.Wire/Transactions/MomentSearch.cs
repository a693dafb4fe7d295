using ActorPhysics.Core.Time;

namespace ActorPhysics.Wire.Transactions;

/// <summary>Looks for a moment for which all groups that are asked can answer.</summary>
/// <param name="notBefore">Nothing earlier will do.</param>
/// <param name="now">The clock of who asks.</param>
internal sealed class MomentSearch(LogTime notBefore, LogTime now)
{
    private LogTime _lowest = ReadMoments.AtOrAfter(notBefore);

    /// <summary>The moment to ask for, once it is over.</summary>
    public LogTime Moment { get; private set; } = LogTime.Max(ReadMoments.AtOrAfter(notBefore), ReadMoments.AtOrBefore(now));

    /// <summary>Goes on to another moment.</summary>
    /// <returns>Whether to ask at once; otherwise only time can help.</returns>
    public bool Advance(MomentRefusal refusal)
    {
        _lowest = LogTime.Max(_lowest, ReadMoments.AtOrAfter(refusal.Since));

        // What is clear: before the transaction that is in doubt, or what the group's log has reached.
        LogTime unclear = refusal.InDoubtSince ?? (refusal.Now > Moment ? new LogTime(Moment.UnixMilliseconds + 1) : refusal.Now);
        LogTime clear = ReadMoments.AtOrBefore(new LogTime(unclear.UnixMilliseconds - Math.Min(1, unclear.UnixMilliseconds)));
        Moment = LogTime.Max(_lowest, clear);
        return clear >= _lowest;
    }
}
