using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Crashes;

/// <summary>
/// Decides from the incidents of all nodes which work is suspect, and which is set aside. It is pure and immutable, and a change that changes
/// nothing returns the same object. Nodes that merge the same incidents agree, in whatever order. See docs/design/crashes.md.
/// </summary>
internal sealed class CrashRecord
{
    /// <summary>The points that set one request aside.</summary>
    public const int Proof = 12;

    public const int MaxIncidents = 256;

    /// <summary>Of an incident that keeps nothing set aside.</summary>
    public const long LifetimeMs = 12 * 3_600_000;

    // By the name of their work. The proven come first, and then the narrowest.
    private readonly Dictionary<string, Charge[]> _charges;

    /// <param name="build">The incidents of other builds are kept and passed on, but do not count.</param>
    public CrashRecord(ulong build, params Incident[] incidents)
    {
        Build = build;
        Incidents = incidents;
        Charge[] charges = [.. ChargesIn(Scope.Request), .. ChargesIn(Scope.Entity), .. ChargesIn(Scope.Type)];
        Proven = Array.FindAll(charges, charge => charge.IsProven);
        _charges = Proven.Union(charges).GroupBy(charge => charge.Work.Name).ToDictionary(same => same.Key, same => same.ToArray());
    }

    public ulong Build { get; }

    public Incident[] Incidents { get; }

    /// <summary>What is set aside.</summary>
    public Charge[] Proven { get; }

    /// <summary>The gravest charge against the work; null if it is not suspect.</summary>
    public Charge? Against(in Work work)
    {
        if (_charges.TryGetValue(work.Name, out Charge[]? charges))
        {
            foreach (Charge charge in charges)
            {
                if (charge.Covers(work))
                {
                    return charge;
                }
            }
        }

        return null;
    }

    /// <summary>Adds incidents, and forgets those that are too old or too many.</summary>
    public CrashRecord Merge(IEnumerable<Incident> more, long nowMs)
    {
        CrashRecord all = With(Incidents.Concat(more)
            .GroupBy(each => (each.End, each.Work), (_, copies) => copies.MaxBy(copy => (copy.Cleared, copy.TimeMs))!));
        return With(all.Incidents
            .Where(each => each.TimeMs > nowMs - LifetimeMs || all.Needs(each))
            .OrderByDescending(each => (all.Needs(each), each.TimeMs, each.Points, each.End))
            .Take(MaxIncidents));
    }

    /// <summary>The work has run to its end, which clears every scope that holds it.</summary>
    public CrashRecord Acquit(Work work, long nowMs) => With(Incidents.Select(each =>
        each.Build == Build && each.Work.SharedScope(work) is { } shared && each.CountsIn(shared)
            ? each with { Cleared = (int)shared + 1, TimeMs = nowMs }
            : each));

    /// <summary>Gives all work of an entity another chance.</summary>
    public CrashRecord Pardon(ByteString entity, long nowMs) => Incidents
        .Where(each => each.Work.Entity == entity && each.CountsIn(Scope.Request))
        .Aggregate(this, (evidence, each) => evidence.Acquit(each.Work, nowMs));

    public byte[] Encode() => new CrashEvidence { Incidents = { Incidents.Select(each => each.ToMessage()) } }.ToByteArray();

    /// <summary>One end counts once, and one request or entity cannot prove a charge against the others.</summary>
    private static int PointsOf(IEnumerable<Incident> incidents, Scope scope) => incidents
        .OrderByDescending(each => each.Points)
        .DistinctBy(each => each.End)
        .GroupBy(each => each.Work.WidenTo(scope == Scope.Type ? Scope.Entity : Scope.Request))
        .Sum(part => Math.Min(Proof, part.Sum(each => each.Points)));

    private IEnumerable<Charge> ChargesIn(Scope scope) => Incidents
        .Where(each => each.Build == Build && each.CountsIn(scope))
        .GroupBy(each => each.Work.WidenTo(scope))
        .Select(same => new Charge(same.MaxBy(each => (each.Points, each.End))!.Work, scope, PointsOf(same, scope)));

    private bool Needs(Incident incident) =>
        incident.Build == Build && Array.Exists(Proven, charge => incident.CountsIn(charge.Scope) && charge.Covers(incident.Work));

    private CrashRecord With(IEnumerable<Incident> incidents)
    {
        Incident[] next = [.. incidents];
        return next.ToHashSet().SetEquals(Incidents) ? this : new CrashRecord(Build, next);
    }
}
