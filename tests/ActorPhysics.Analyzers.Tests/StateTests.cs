namespace ActorPhysics.Analyzers.Tests;

/// <summary>Rows without a marked span are accepted.</summary>
public sealed class StateTests
{
    private const string Fields = """
        int _count;
        List<int> _list = [];
        int[] _array = [0];
        ImmutableList<int> _fixed = [];
        SortedDictionary<string, Account> _accounts = [];
        Account _main = new();
        Point _point;
        StateStore _store = new();
        [NotState] int _hits;
        [NotState] readonly Dictionary<string, int> _cache = [];
        int Total { get; set; }
        struct Point { public int X; public void Move() => X++; }
        class Account
        {
            string? _text;
            public int Cents;
            public List<int> Entries { get; } = [];
            public string Text => _text ??= $"{Cents}";
            public void Add() => Cents++;
            public Account Clone() => new() { Cents = Cents };
        }

        """;

    private const string Transactional = ": Base, ITransactional<string, object?, string, object?>";

    [Theory]
    [InlineData("[|_count++|];")]
    [InlineData("[|Total = 1|];")]
    [InlineData("[|(_count, _) = (1, 2)|];")]
    [InlineData("[|_fixed = _fixed.Add(1)|];")]
    [InlineData("[|_list.Add(1)|];")]
    [InlineData("[|_list.Sort()|];")]
    [InlineData("_list?[|.Clear()|];")]
    [InlineData("[|_array[0] = 1|];")]
    [InlineData("[|Array.Sort(_array)|];")]
    [InlineData("[|_accounts.Remove(query)|];")]
    [InlineData("[|_accounts[query] = new()|];")]
    [InlineData("[|_accounts[query].Cents = 0|];")]
    [InlineData("[|_main.Entries.Add(1)|];")]
    [InlineData("[|_point.X = 1|];")]
    [InlineData("[|_store.Put([1], [2])|];")]
    [InlineData("Interlocked.Increment([|ref _count|]);")]
    [InlineData("ref int count = ref _count; [|count++|];")]
    [InlineData("var list = _list; [|list.Clear()|];")]
    [InlineData("if (_accounts.TryGetValue(query, out var account)) [|account.Cents++|];")]
    [InlineData("if (_accounts.GetValueOrDefault(query) is { } account) [|account.Cents++|];")]
    [InlineData("foreach (var (_, account) in _accounts) [|account.Cents++|];")]
    [InlineData("_accounts.Values.Where(each => each.Cents > 0).ToList().ForEach(each => [|each.Cents++|]);")]
    [InlineData("Trim(_list); static void Trim(List<int> list) => [|list.RemoveAt(0)|];")]
    [InlineData("[|Find().Cents++|]; Account Find() => _accounts[query];")]
    [InlineData("[|_main ??= new() { Cents = query.Length }|];")]
    [InlineData("return _main.Text;")]
    [InlineData("_hits++; _cache[query] = 1;")]
    [InlineData("var list = _list.ToList(); list.Sort(); _fixed.Add(1); return _list.AsEnumerable().Reverse().Append(1);")]
    [InlineData("var list = _list; list = new List<int>(list); list.Add(1);")]
    [InlineData("var point = _point; point.X++; point.Move(); int count = _count; count++;")]
    [InlineData("var copy = _main.Clone(); copy.Add(); copy.Entries.Add(1); return new Account { Cents = _count, Entries = { 1 } };")]
    [InlineData("foreach (var copy in _accounts.Values.Select(each => each.Clone())) copy.Add();")]
    [InlineData("var builder = _fixed.ToBuilder(); builder.Add(1); return Volatile.Read(ref _count);")]
    public Task A_write_in_a_query_is_reported(string statements) =>
        Example.VerifyAsync("AP0006", Example.Machine($"{Fields} public override object? Query(string query) {{ {statements} return null; }}"));

    [Fact]
    public Task A_write_by_a_method_of_the_state_is_reported() => Example.VerifyAsync("AP0006", Example.Machine("""
        class Account { int _reads; public int Read() => [|++_reads|]; }
        Account _account = new();
        public override object? Query(string query) => _account.Read();
        """));

    [Theory]
    [InlineData("int [|_next|];", "_next++;")]
    [InlineData("int [|Next|] { get; set; }", "Next++;")]
    [InlineData("int [|Next|] { get; set => field = value + 1; }", "Next++;")]
    [InlineData("readonly List<string> [|_seen|] = [];", "_seen.Add(command);")]
    [InlineData("readonly Book [|_book|] = new(); class Book { int _pages; public void Add() => _pages++; }", "_book.Add();")]
    [InlineData("int [|_next|]; readonly Dictionary<string, Action> _handlers = []; M() { _handlers[\"next\"] = () => _next++; }", "_handlers[command]();")]
    [InlineData("int [|_next|];", "_next++;", "_next = 0;")]
    [InlineData("readonly List<string> [|_seen|] = [];", "_seen.Add(command);", "_seen.Clear();")]
    [InlineData("int _twice;", "_twice += 2;", "_twice = _sum * 2;")]
    [InlineData("readonly List<int> _index = [];", "_index.Add(1);", "_index.Clear(); _index.Add(_sum);")]
    [InlineData("[NotState] int _applied;", "_applied++;")]
    [InlineData("[field: NotState] int Applied { get; set; }", "Applied++;")]
    [InlineData("readonly Dictionary<string, int> _priceCache = [];", "_priceCache.TryAdd(command, 1);")]
    [InlineData("readonly StringBuilder _text = new();", "return _text.Clear().Append(command).ToString();")]
    [InlineData("int? _twice; public override object? Query(string query) => _twice ??= _sum * 2;", "_twice = null;")]
    [InlineData("class Spy { int _calls; public void Note() => _calls++; } readonly Spy _spy; M(Spy spy) => _spy = spy;", "_spy.Note();")]
    [InlineData("string? [|_first|];", "_first ??= command;")]
    [InlineData("int _applied;", "_applied++; Console.WriteLine(_applied);")]
    [InlineData("readonly int _fee = 1; readonly Counter<int> _metric = null!;", "_sum += _fee; _metric.Add(1);")]
    [InlineData("readonly StringBuilder _text = new();", "_text.Clear(); _text.Append(command); return _text.ToString();")]
    public Task State_that_a_capture_leaves_out_is_reported(string fields, string apply, string restore = "") => Example.VerifyAsync("AP0007", Example.Machine($$"""
        int _sum;
        {{fields}}
        public override object? Apply(in ApplyContext context, string command) { _sum++; {{apply}} return null; }
        public override IStateCapture Capture() => StateCapture.Json(_sum);
        public override void Restore(Stream snapshot) { _sum = StateCapture.ReadJson<int>(snapshot); {{restore}} }
        """));

    [Theory]
    [InlineData("[|_orders|]", "new Saved(_sum)")]
    [InlineData("[|_orders|]", "new Saved(_sum, 0)")]
    [InlineData("_orders", "new Saved(_sum, _orders)")]
    [InlineData("_orders", "new Saved(_sum, _sum / 2)")]
    [InlineData("_orders", "new Saved(_sum) { Orders = _sum / 2 }")]
    public Task Restoring_a_member_that_the_capture_never_fills_is_no_rebuild(string field, string saved) => Example.VerifyAsync("AP0007", Example.Machine($$"""
        record Saved(int Sum, int Orders = 0);
        int _sum, {{field}};
        public override object? Apply(in ApplyContext context, string command) => (_sum += 2, ++_orders);
        public override IStateCapture Capture() => StateCapture.Json({{saved}});
        public override void Restore(Stream snapshot) { var saved = StateCapture.ReadJson<Saved>(snapshot); _sum = saved.Sum; _orders = saved.Orders; }
        """));

    [Fact]
    public Task A_parameter_of_the_primary_constructor_is_a_field() => Example.VerifyAsync(
        "AP0007", Example.Machine("public override object? Apply(in ApplyContext context, string command) => --seats;", "class M(int [|seats|]) : Base"));

    [Fact]
    public Task A_primary_constructor_may_hand_state_to_a_fork() => Example.VerifyAsync("AP0009", Example.Machine(
        """
        public override object? Apply(in ApplyContext context, string command) => seats.Remove(command);
        public override IStateCapture Capture() => StateCapture.JsonNow(seats);
        public override void Restore(Stream snapshot) => seats = StateCapture.ReadJson<List<string>>(snapshot);
        public Base Fork() => new M([|seats|]);
        public string? ObjectionIn(object? result) => null;
        """,
        $"class M(List<string> seats) {Transactional}"));

    [Fact]
    public Task A_view_of_a_store_is_captured_with_the_store() => Example.VerifyAsync("", Example.Machine(
        """
        class Table(StateStore store) { public void Add() => store.Put([1], [2]); }
        readonly StateStore _store;
        readonly Table _table;
        M(StateStore store) { _store = store; _table = new Table(store); }
        public override object? Apply(in ApplyContext context, string command) { _table.Add(); return null; }
        public override IStateCapture Capture() => _store.Capture();
        public override void Restore(Stream snapshot) => _store.Restore(snapshot);
        """));

    [Theory]
    [InlineData("[|_b|]", "_a = StateCapture.ReadJson<int[]>(snapshot)[0];")]
    [InlineData("_b", "(_a, _b) = StateCapture.ReadJson<(int, int)>(snapshot);")]
    public Task State_that_is_not_restored_is_reported(string field, string restore) => Example.VerifyAsync("AP0008", Example.Machine($$"""
        int _a, {{field}};
        public override object? Apply(in ApplyContext context, string command) => _a++ + _b++;
        public override IStateCapture Capture() => StateCapture.Json(new[] { _a, _b });
        public override void Restore(Stream snapshot) { {{restore}} }
        """));

    [Theory]
    [InlineData("_list.Add(1);", "new M { _list = [|_list|] }")]
    [InlineData("_list.Add(1);", "new M(_list)", "M(List<int> list) { _list = [|list|]; }")]
    [InlineData("_list.Add(1);", "new M(this)", "M(M other) => _list = [|other._list|];")]
    [InlineData("_list.Add(1);", "(M)[|MemberwiseClone()|]")]
    [InlineData("_list.Add(1);", "[|this|]")]
    [InlineData("_main.Add();", "new M { _main = [|_main|] }")]
    [InlineData("_accounts[command].Add();", "new M { _accounts = [|new(_accounts)|] }")]
    [InlineData("_store.Put([1], [2]);", "new M { _store = [|_store|] }")]
    [InlineData("_store.Put([1], [2]);", "new M { _store = _store.Fork() }")]
    [InlineData("_list.Add(1);", "new M { _list = [.. _list] }")]
    [InlineData("_list.Add(1);", "new M(_list)", "M(List<int> list) { _list = list.ToList(); }")]
    [InlineData("_list = [.. _list, 1]; _fixed = _fixed.Add(1); _point.Move();", "new M { _list = _list, _fixed = _fixed, _point = _point }")]
    [InlineData("_accounts[command] = new();", "new M { _accounts = new(_accounts) }")]
    [InlineData("_accounts[command].Add();", "new M { _accounts = new(_accounts.ToDictionary(each => each.Key, each => each.Value.Clone())) }")]
    [InlineData("_count++; _cache[command] = 1;", "(M)MemberwiseClone()")]
    public Task A_fork_that_shares_what_commands_change_is_reported(string apply, string fork, string members = "") =>
        Example.VerifyAsync("AP0009", Forking(apply, $"public Base Fork() => {fork}; {members}"));

    [Theory]
    [InlineData("public Base [|Fork|]() => new M { _count = _count };")]
    [InlineData("public Base Fork() => new M { _count = _count, Total = Total }; readonly Guid _instance = Guid.NewGuid();")]
    public Task A_fork_that_leaves_out_state_is_reported(string fork) => Example.VerifyAsync("AP0010", Forking("_count++; Total++;", fork));

    private static string Forking(string apply, string members) => Example.Applying(apply, $"{Fields} {members} M() {{ }} public string? ObjectionIn(object? result) => null;")
        .Replace(": Base", Transactional, StringComparison.Ordinal);
}
