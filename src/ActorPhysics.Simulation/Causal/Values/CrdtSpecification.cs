using System.Globalization;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Simulation.Causal.Values;

/// <summary>
/// The values that docs/engine/crdts.md promises, as a function of the visible updates and their happened-before order (Burckhardt et al., POPL
/// 2014).
/// It keeps no state per value and shares no code with the store.
/// </summary>
/// <param name="visible">The updates of each origin are in their order.</param>
internal sealed class CrdtSpecification(IReadOnlyList<ModelUpdate> visible)
{
    private const int BusyUpdates = 16;

    private readonly ModelUpdate[] _deletes = [.. visible.Where(update => update.Operation == CrdtOperation.Delete)];

    /// <summary>The types that the key or field may have, in the order in which reads prefer them.</summary>
    public string[] TypesAt(string path) =>
    [
        .. visible.Where(update => Creates(update, path) && Survives(update, path))
            .Select(update => update.Path == path ? update.Type : CrdtTypes.Map).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal),
    ];

    /// <summary>Whether the value may be gone although some of its updates were not deleted.</summary>
    public bool MayLack(string path, string type) => type == Marks.TypeName && MarksAt(path).Contains(0);

    /// <summary>The names of all fields that were ever updated.</summary>
    public IEnumerable<string> FieldsAt(string path) => visible.Where(update => update.IsBelow(path)).Select(update => update.Path[(path.Length + 1)..].Split('/')[0]);

    /// <summary>An element is in a set if some add of it was seen by no remove of it.</summary>
    public string[] ElementsAt(string path, string type)
    {
        ModelUpdate[] live = Live(path, type);
        IEnumerable<ModelUpdate> adds = live.Where(add => add.Operation == CrdtOperation.Add
            && !live.Any(remove => remove.Operation == CrdtOperation.Remove && remove.Argument == add.Argument && remove.Saw(add)));
        return [.. adds.Select(add => add.Argument).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];
    }

    /// <summary>A flag is set if some enable was seen by no other update.</summary>
    public bool FlagAt(string path) => Latest(path, CrdtTypes.Flag).Any(write => write.Operation == CrdtOperation.Enable);

    /// <summary>A register holds the writes that no other one saw, the latest first. A last-writer register shows only the first.</summary>
    public string[] ValuesAt(string path, string type) =>
        [.. Latest(path, type).Select(write => write.Argument).Distinct(StringComparer.Ordinal).Take(type == CrdtTypes.Register ? 1 : int.MaxValue)];

    /// <summary>A counter is the sum of its increments. Returns each sum that is allowed.</summary>
    public SortedSet<long> SumsAt(string path, string type) => Totals(path, type, static (sum, amount) => sum + amount);

    /// <summary>An application's type is the join of its updates. Returns each join that is allowed.</summary>
    public SortedSet<long> MarksAt(string path) => Totals(path, Marks.TypeName, static (marks, mark) => marks | mark);

    /// <summary>A remove creates no set, but like any update of a field it keeps the map around it.</summary>
    private static bool Creates(ModelUpdate update, string path) =>
        update.Operation != CrdtOperation.Delete && (update.IsBelow(path) || (update.Path == path && update.Operation != CrdtOperation.Remove));

    /// <summary>A delete of a field does not remove the map that held it.</summary>
    private bool Survives(ModelUpdate update, string path) => !Array.Exists(_deletes, delete => delete.Path.Length <= path.Length && delete.Deletes(update));

    private IEnumerable<ModelUpdate> Updates(string path, string type) => visible.Where(update => update.Path == path && update.Type == type);

    private ModelUpdate[] Live(string path, string type) => [.. Updates(path, type).Where(update => Survives(update, path))];

    private IEnumerable<ModelUpdate> Latest(string path, string type)
    {
        ModelUpdate[] live = Live(path, type);
        return live.Where(write => !live.Any(other => other.Saw(write))).OrderByDescending(write => (write.Time, write.Id));
    }

    /// <summary>
    /// Deletes remove the first few updates of each origin. There is one total, unless a delete has cut through combined updates: a counter may then keep
    /// more of them, and an application's type fewer.
    /// </summary>
    private SortedSet<long> Totals(string path, string type, Func<long, long, long> combine)
    {
        SortedSet<long> totals = [0];
        foreach (ModelUpdate[] own in Updates(path, type).GroupBy(update => update.Id.Origin).Select(origin => origin.ToArray()))
        {
            int deleted = own.Count(update => !Survives(update, path));
            (int fewest, int most) = !MayBeCombined(own, deleted) ? (deleted, deleted) : type == Marks.TypeName ? (deleted, own.Length) : (0, deleted);
            IEnumerable<long> parts = Enumerable.Range(fewest, most - fewest + 1)
                .Select(gone => own.Skip(gone).Select(update => long.Parse(update.Argument, CultureInfo.InvariantCulture)).Aggregate(0L, combine));
            totals = [.. parts.SelectMany(part => totals.Select(total => combine(total, part)))];
        }

        return totals;
    }

    /// <summary>Whether the origin may have combined <c>own[next]</c> with the update before it, before it saw that one deleted.</summary>
    private bool MayBeCombined(ModelUpdate[] own, int next)
    {
        if (next == 0 || next == own.Length)
        {
            return false;
        }

        bool isBusy = next >= BusyUpdates && IsLiveFor(own[next], own[next - BusyUpdates]);
        return isBusy || own.Skip(next).Any(later => later.StableSequence >= own[next].Id.Sequence && IsLiveFor(later, own[next - 1]));
    }

    private bool IsLiveFor(ModelUpdate observer, ModelUpdate update) => !Array.Exists(_deletes, delete => observer.Saw(delete) && delete.Deletes(update));
}
