using ActorPhysics.Core.Crdts;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Causal.Values;

/// <summary>Draws updates and queries of every type but escrow, which has its own run. A seed uses few keys, so that their updates are often concurrent.</summary>
internal sealed class CrdtWorkload
{
    /// <summary>Holds any type, and changes it.</summary>
    private const string Mixed = "mixed";

    private static readonly Marks Own = new();
    private static readonly string[] Fields = ["a", "b"];
    private static readonly string[] Leaves =
    [
        CrdtTypes.Counter, CrdtTypes.GrowOnlyCounter, CrdtTypes.Flag, CrdtTypes.Set, CrdtTypes.GrowOnlySet, CrdtTypes.Register, CrdtTypes.MultiValueRegister, Marks.TypeName,
    ];

    private readonly SeededRandom _random;

    // Each key or field is named after its type. A map has the fields a and b, which are maps too, and the seed's leaves.
    private readonly string[] _keys;
    private readonly string[] _leaves;
    private readonly int _updatesPerDelete;

    public CrdtWorkload(SeededRandom random)
    {
        _random = random;
        _keys = [.. Enumerable.Range(0, random.Between(1, 3)).Select(_ => random.Pick([.. Leaves, CrdtTypes.Map, CrdtTypes.Map, Mixed]))];
        _leaves = [random.Pick(Leaves), random.Pick(Leaves)];
        _updatesPerDelete = random.Pick([4, 10, 30]);
        if (random.OneIn(8))
        {
            // One busy value, so that a replica makes more unstable updates than it keeps apart.
            _keys = [random.Pick([CrdtTypes.Counter, Marks.TypeName])];
            _updatesPerDelete = 100;
        }
    }

    /// <summary>Every replica must know the workload's own type.</summary>
    public static void AddTypeTo(CrdtRegistry types) => types.Add(Own);

    /// <summary>Whether a replica may refuse the update because of what it holds.</summary>
    public static bool MayBeRefused(CrdtUpdate update) => update.Key == Mixed || update.Operation == CrdtOperation.Remove;

    public static bool MayBeRefused(CrdtQuery query) => query.Key == Mixed && (query.Type is not null || query.Fields.Count > 0);

    public CrdtUpdate DrawUpdate()
    {
        string[] path = DrawPath();
        return _random.OneIn(_updatesPerDelete)
            ? CrdtUpdate.Delete(path[0]).In(path[1.._random.Between(1, path.Length)])
            : DrawUpdate(path[0], path[^1] == Mixed ? _random.Pick(Leaves) : path[^1]).In(path[1..]);
    }

    public CrdtQuery DrawQuery()
    {
        string[] path = DrawPath();
        CrdtQuery query = _random.OneIn(8) ? CrdtQuery.Scan()
            : path is [Mixed] && _random.OneIn(2) ? new CrdtQuery(Mixed) { Type = _random.Pick(Leaves) }
            : new CrdtQuery(path[0]) { Fields = path[1.._random.Between(1, path.Length)] };
        return _random.OneIn(4) ? query with { Limit = _random.Between(1, 2), After = _random.Pick([null, "a"]), Prefix = _random.Pick(["", "b"]) } : query;
    }

    private string[] DrawPath() => _random.Pick(_keys) switch
    {
        CrdtTypes.Map => [CrdtTypes.Map, .. Enumerable.Range(0, _random.Below(3)).Select(_ => _random.Pick(Fields)), _random.Pick(_leaves)],
        Mixed when _random.OneIn(4) => [Mixed, _random.Pick(_leaves)],
        var key => [key],
    };

    private CrdtUpdate DrawUpdate(string key, string type)
    {
        string element = _random.Pick(["a", "b", "bb"]);
        return type switch
        {
            CrdtTypes.Counter => _random.OneIn(3) ? CrdtUpdate.Decrement(key, _random.Between(1, 99)) : CrdtUpdate.Increment(key, _random.Between(0, 99)),
            CrdtTypes.GrowOnlyCounter => CrdtUpdate.Grow(key, _random.Between(1, 99)),
            CrdtTypes.Flag => _random.OneIn(2) ? CrdtUpdate.Enable(key) : CrdtUpdate.Disable(key),
            CrdtTypes.Set => _random.OneIn(2) ? CrdtUpdate.Add(key, element) : CrdtUpdate.Remove(key, element),
            CrdtTypes.GrowOnlySet => CrdtUpdate.Include(key, $"{element}{_random.Below(4)}"),
            CrdtTypes.Register => CrdtUpdate.Put(key, $"{_random.Below(20)}"),
            CrdtTypes.MultiValueRegister => CrdtUpdate.Assign(key, $"{_random.Below(20)}"),
            _ => Own.Update(key, 1L << _random.Below(63)),
        };
    }
}
