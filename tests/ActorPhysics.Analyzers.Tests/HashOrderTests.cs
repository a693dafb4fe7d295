namespace ActorPhysics.Analyzers.Tests;

public sealed class HashOrderTests
{
    private const string Fields = """
        Dictionary<string, int> _map = [];
        HashSet<string> _set = [];
        ImmutableDictionary<string, int> _fixed = ImmutableDictionary<string, int>.Empty;
        ConcurrentDictionary<string, int> _shared = [];
        IReadOnlyDictionary<string, int> _hidden = new Dictionary<string, int>();
        SortedDictionary<string, int> _sorted = [];
        Dictionary<string, Seat> _seats = [];
        List<string> _list = [];
        int _total;
        class Seat { public int Holds; public List<string> Notes = []; public void Free() => Holds = 0; }
        IEnumerable<string> Empty() => _map.Where(each => each.Value == 0).Select(each => each.Key);
        void Drop(string key) { _map.Remove(key); _total--; }
        void Queue(string key) => _list.Add(key);

        """;

    [Theory]
    [InlineData("return [|_map|].First().Key;")]
    [InlineData("return [|_set|].FirstOrDefault(each => each.Length > 1);")]
    [InlineData("return [|_fixed|].Keys.ToList();")]
    [InlineData("return [|_shared|].Values.Take(2).Sum();")]
    [InlineData("return [|_hidden|].Keys.Last();")]
    [InlineData("return [|_map|]?.Keys.First();")]
    [InlineData("return string.Join(',', [|_set|]);")]
    [InlineData("_list = [.. [|_set|]];")]
    [InlineData("_list = new List<string>([|_set|]);")]
    [InlineData("_list.AddRange([|_map|].Keys);")]
    [InlineData("var keys = [|_map|].Keys.ToArray(); return keys[0];")]
    [InlineData("return (from each in [|_map|] where each.Value > 0 select each.Key).First();")]
    [InlineData("return [|_map|].OrderByDescending(each => each.Value).First();")]
    [InlineData("return [|_map|].MaxBy(each => each.Value);")]
    [InlineData("return [|_map|].Sum(each => each.Value * 0.1);")]
    [InlineData("return Pick([|_set|]); static string Pick(IEnumerable<string> all) => all.First();")]
    [InlineData("foreach (var (key, _) in [|_map|]) { _list.Add(key); }")]
    [InlineData("foreach (var key in [|_set|]) { Queue(key); }")]
    [InlineData("foreach (var each in [|_fixed|]) { if (each.Value > 0) return each.Key; }")]
    [InlineData("foreach (var key in [|_set|]) { _map.Remove(key); break; }")]
    [InlineData("foreach (var key in [|_set|]) { context.Emit(\"mail\", key, []); }")]
    [InlineData("foreach (var key in [|_set|]) { _sorted[key] = _total++; }")]
    [InlineData("foreach (var each in [|_map|]) { if (_total >= each.Value) _total -= each.Value; }")]
    [InlineData("string? last = null; foreach (var key in [|_set|]) { last = key; } return last;")]
    [InlineData("var text = \"\"; foreach (var key in [|_set|]) { text += key; } return text;")]
    [InlineData("var all = new List<string>(); foreach (var key in [|_set|]) { all.Add(key); } return all;")]
    [InlineData("return All().First(); IEnumerable<string> All() { foreach (var key in [|_set|]) { yield return key; } }")]
    [InlineData("[|_set|].ToList().ForEach(key => _list.Add(key));")]
    [InlineData("return [|command.GetHashCode()|] % 4;")]
    [InlineData("return [|HashCode.Combine(1, 2)|];")]
    [InlineData("return [|StringComparer.Ordinal.GetHashCode(command)|];")]
    [InlineData("return [|new Seat().GetHashCode()|];")]
    public Task Order_that_has_an_effect_is_reported(string statements) => Example.VerifyAsync("AP0004", Example.Applying(statements, Fields));

    [Theory]
    [InlineData("_map[command] = _map.GetValueOrDefault(command) + _map.Count; _set.Add(command); _fixed = _fixed.SetItem(command, 1); return _set.Contains(command);")]
    [InlineData("return (_map.Values.Sum(), _map.Values.Max(), _set.Any(each => each == command), _fixed.Count(each => each.Value > 0), _set.Single());")]
    [InlineData("return _map.OrderBy(each => each.Key, StringComparer.Ordinal).First();")]
    [InlineData("return _map.OrderBy(each => each.Value).ThenBy(each => each.Key, StringComparer.Ordinal).First();")]
    [InlineData("return _set.Order(StringComparer.Ordinal).ToList();")]
    [InlineData("return _sorted.First();")]
    [InlineData("_map = _map.Where(each => each.Value > 0).ToDictionary(); _sorted = new(_map); _set = [.. _map.Keys]; _set.UnionWith(_map.Keys);")]
    [InlineData("_fixed = _fixed.RemoveRange(_fixed.Where(each => each.Value == 0).Select(each => each.Key));")]
    [InlineData("var keys = _map.Keys.ToList(); keys.Sort(StringComparer.Ordinal); return keys;")]
    [InlineData("var keys = _set.ToArray(); Array.Sort(keys, StringComparer.Ordinal); return keys[0];")]
    [InlineData("var keys = new List<string>(); foreach (var key in _set) { keys.Add(key); } keys.Sort(); return keys;")]
    [InlineData("var old = Empty().ToList(); foreach (var key in old) { Drop(key); } return old.Count;")]
    [InlineData("Empty().ToList().ForEach(key => _map.Remove(key));")]
    [InlineData("foreach (var (key, value) in _map) { _total += value; _sorted[key] = value; _fixed = _fixed.SetItem(key, value); }")]
    [InlineData("foreach (var seat in _seats.Values) { seat.Holds++; seat.Notes.Add(command); seat.Free(); }")]
    [InlineData("foreach (var each in _map) { int twice = each.Value * 2; if (twice > 4) return true; }")]
    [InlineData("bool any = false; foreach (var each in _map) { if (each.Value > 0) { any = true; break; } } return any;")]
    [InlineData("int most = 0; foreach (int value in _map.Values) { if (value > most) most = value; _total = Math.Max(_total, value); } return most;")]
    [InlineData("foreach (var key in _set) { Console.WriteLine(key); } Console.WriteLine(string.Join(',', _set));")]
    [InlineData("return 5.GetHashCode() + Guid.Empty.GetHashCode();")]
    public Task Order_without_an_effect_is_accepted(string statements) => Example.VerifyAsync("", Example.Applying(statements, Fields));

    [Fact]
    public Task A_key_may_compute_its_hash_code() => Example.VerifyAsync("", Example.Applying(
        "_seen.Add(new Key());", "class Key { public override int GetHashCode() => HashCode.Combine(\"a\"); } HashSet<Key> _seen = [];"));
}
