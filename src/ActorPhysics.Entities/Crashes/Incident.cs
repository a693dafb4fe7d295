using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Crashes;

/// <summary>What work was last seen to do on its thread, from the most harmless on. The numbers are stored.</summary>
internal enum Sign : byte
{
    Running = 0,

    /// <summary>It was on trial, and was blocked or had computed for long.</summary>
    Lasting = 1,

    /// <summary>It was on trial, and had only begun to compute.</summary>
    Sudden = 2,
    FillsHeap = 3,
    FillsStack = 4,

    /// <summary>It threw an exception on a thread where nothing catches it.</summary>
    Unhandled = 5,
}

/// <summary>One piece of work at one end of a process.</summary>
/// <param name="End">The same for all work of that end.</param>
/// <param name="TimeMs">Of its last change.</param>
/// <param name="Cleared">In how many scopes it no longer counts, from the widest on. It only grows.</param>
internal sealed record Incident(ulong End, ulong Build, Work Work, int Points, long TimeMs, int Cleared = 0)
{
    private const int MostPerEnd = 32;

    /// <summary>The work with the worst sign shares its points. All other work is merely suspect.</summary>
    public static Incident[] AllOf(ulong end, ulong build, IEnumerable<(Work Work, Sign Sign)> running, long nowMs)
    {
        (Work Work, Sign Sign)[] seen = [.. running.OrderByDescending(each => each.Sign).DistinctBy(each => each.Work).Take(MostPerEnd)];
        if (seen is not [(_, Sign worst), ..])
        {
            return [];
        }

        // A full stack or an exception is its own thread's doing, whatever ran beside it.
        int sharers = worst >= Sign.FillsStack ? 1 : seen.Count(each => each.Sign == worst);
        int share = (PointsOf(worst) + sharers - 1) / sharers;
        return [.. seen.Select(each => new Incident(end, build, each.Work, each.Sign == worst ? share : 0, nowMs))];
    }

    public static IEnumerable<Incident> AllIn(CrashEvidence evidence) =>
        from each in evidence.Incidents
        where each is { Kind: <= (uint)WorkKind.Migration, Points: <= CrashRecord.Proof, Cleared: <= (uint)Scope.Request + 1 }
        let work = new Work((WorkKind)each.Kind, each.Entity, each.Name, (ushort)each.Content)
        select new Incident(each.End, each.Build, work, (int)each.Points, each.Time, (int)each.Cleared);

    public bool CountsIn(Scope scope) => Cleared <= (int)scope;

    public CrashIncident ToMessage() => new()
    {
        End = End,
        Build = Build,
        Kind = (uint)Work.Kind,
        Entity = Work.Entity,
        Name = Work.Name,
        Content = Work.Content,
        Points = (uint)Points,
        Cleared = (uint)Cleared,
        Time = TimeMs,
    };

    private static int PointsOf(Sign sign) => sign switch
    {
        Sign.Unhandled or Sign.FillsStack or Sign.FillsHeap => CrashRecord.Proof / 2,
        Sign.Sudden => CrashRecord.Proof / 3,
        Sign.Lasting => 1,
        _ => 0,
    };
}
