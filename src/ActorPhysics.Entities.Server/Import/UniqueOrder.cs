using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Import;

internal sealed record PlannedLine(long Number, ByteString Key, RepairPlan Plan);

/// <summary>
/// Decides which lines of an import can have their unique values, and in which order. A line needs those that give its values up. A dry run and the
/// real one both go by this.
/// </summary>
internal sealed class UniqueOrder
{
    // A cycle's transaction fits the smallest default of limits.max-command-bytes, even in one shard.
    private const int MaxCycleBytes = 768 * 1024;

    private readonly PlannedLine[] _lines;
    private readonly List<(int Holder, string Refusal)>[] _needs;
    private readonly string?[] _refusals;

    private UniqueOrder(PlannedLine[] lines)
    {
        _lines = lines;
        _needs = Array.ConvertAll(lines, _ => new List<(int, string)>());
        _refusals = new string?[lines.Length];
    }

    /// <summary>In an order that works. The lines of one step need each other.</summary>
    public List<PlannedLine[]> Steps { get; } = [];

    public List<(PlannedLine Line, string Reason)> Refused { get; } = [];

    public static UniqueOrder Of(IEnumerable<PlannedLine> lines, int maxCycleBytes = MaxCycleBytes)
    {
        var order = new UniqueOrder([.. lines.OrderBy(line => line.Number)]);
        order.FindNeeds();
        HashSet<(ByteString, string, ByteString)> taken = [];

        // An import applies the lines that need no other as it reads them.
        foreach (List<int> cycle in order.Components().OrderBy(cycle => order._needs[cycle[0]].Count > 0))
        {
            order.Decide(cycle, taken, maxCycleBytes);
        }

        return order;
    }

    private void FindNeeds()
    {
        Dictionary<ByteString, int> places = _lines.Index().ToDictionary(each => each.Item.Key, each => each.Index);
        for (int place = 0; place < _lines.Length; place++)
        {
            foreach (UniqueClaim claim in _lines[place].Plan.Claims.Where(claim => claim.Holders.Count > 0))
            {
                // A search that finds several holders may not have found all.
                if (claim.Holders is [var only] && places.TryGetValue(only.Key, out int holder)
                    && _lines[holder].Plan.Freed.Any(freed => freed.Index == claim.Index && freed.Value == claim.Value))
                {
                    _needs[place].Add((holder, claim.Refusal));
                }
                else
                {
                    _refusals[place] = claim.Refusal;
                }
            }
        }
    }

    /// <param name="taken">The values of the lines so far. The lock of each names the entities' type.</param>
    private void Decide(List<int> cycle, HashSet<(ByteString, string, ByteString)> taken, int maxCycleBytes)
    {
        PlannedLine[] lines = [.. cycle.Select(place => _lines[place])];
        HashSet<(ByteString, string, ByteString)> own = [];
        string? refusal = cycle.Select(RefusalOf).FirstOrDefault(reason => reason is not null);
        foreach (UniqueClaim claim in lines.SelectMany(line => line.Plan.Claims))
        {
            (ByteString, string, ByteString) value = (claim.Lock, claim.Index, claim.Value);
            refusal ??= taken.Contains(value) || !own.Add(value) ? claim.Refusal : null;
        }

        if (lines.Length > 1 && lines.Sum(line => (long)line.Plan.Bytes) > maxCycleBytes)
        {
            refusal ??= $"It is one of {lines.Length} entities that take each other's unique values, which are too many for one transaction. "
                + "Give one of them a value that none needs, and import again with --force.";
        }

        if (refusal is null)
        {
            taken.UnionWith(own);
            Steps.Add(lines);
            return;
        }

        cycle.ForEach(place => Refused.Add((_lines[place], _refusals[place] ??= refusal)));
    }

    private string? RefusalOf(int place) => _refusals[place] ?? _needs[place].Find(need => _refusals[need.Holder] is not null).Refusal;

    /// <summary>The strongly connected components, each after those that it needs (Kosaraju's algorithm).</summary>
    private IEnumerable<List<int>> Components()
    {
        ILookup<int, int> neededBy = _needs.SelectMany((needs, place) => needs.Select(need => (need.Holder, place)))
            .ToLookup(each => each.Holder, each => each.place);
        bool[] seen = new bool[_lines.Length];
        int[] finished = [.. Enumerable.Range(0, _lines.Length).Reverse().SelectMany(start => Visit(start, seen, place => neededBy[place]))];
        bool[] placed = new bool[_lines.Length];
        return Enumerable.Reverse(finished)
            .Select(start => Visit(start, placed, place => _needs[place].Select(need => need.Holder)))
            .Where(component => component.Count > 0);
    }

    /// <summary>A depth-first search without recursion, since a chain may be as long as the file. It returns the lines as it leaves them.</summary>
    private static List<int> Visit(int start, bool[] seen, Func<int, IEnumerable<int>> next)
    {
        List<int> left = [];
        Stack<(int Place, bool IsLeft)> open = new([(start, false)]);
        while (open.TryPop(out (int Place, bool IsLeft) top))
        {
            if (top.IsLeft)
            {
                left.Add(top.Place);
            }
            else if (!seen[top.Place])
            {
                seen[top.Place] = true;
                open.Push((top.Place, true));
                foreach (int place in next(top.Place))
                {
                    open.Push((place, false));
                }
            }
        }

        return left;
    }
}
