using static ActorPhysics.Analyzers.Tests.Entities.EntityExample;

namespace ActorPhysics.Analyzers.Tests.Entities;

public sealed class FieldTests
{
    [Theory]
    [InlineData("_count++;", "int [|_count|];")]
    [InlineData("", "public int [|Count|] { get; private set; }")]
    [InlineData("_seen.Add(1);", "List<int> [|_seen|] = [];")]
    [InlineData("[|_seen.Add(1)|];", "readonly HashSet<int> _seen = [];")]
    [InlineData("[|Map[1] = 2|]; [|_slots[0]++|];", "Dictionary<int, int> Map { get; } = new(); readonly int[] _slots = new int[3];")]
    [InlineData("Remember();", "readonly List<int> _seen = new(); void Remember() => [|_seen.Add(1)|];")]
    [InlineData("State.Count = [|++_next|]; Interlocked.Increment([|ref _next|]);", "static int _next;")]
    [InlineData("[|All.Add(Id)|]; [|Shared.Count = 1|];", "static readonly List<string> All = []; static Data Shared { get; } = new();")]
    public Task Data_that_will_not_last_is_reported(string statements, string members) => VerifyAsync("AP0105", Handling(statements, members));

    [Theory]
    [InlineData("State.Items.Add(1); State.Count++; State = new() { Count = 1 }; List<int> local = []; local.Add(1);", "")]
    [InlineData("Lines.Add(1); State.Count = Limit;", """DurableList<int> Lines => ListOf<int>("lines"); int Limit { get; init; }""")]
    [InlineData("Items.Add(1); Count = 1;", "List<int> Items => State.Items; int Count { get => State.Count; set => State.Count = value; }")]
    [InlineData("State.Count = _prices[1] + Fee;", "readonly Dictionary<int, int> _prices = new() { [1] = 2 }; static int Fee = 3;")]
    [InlineData("_errors.Add(1); _calls++;", "[NotState] readonly List<int> _errors = []; [NotState] static int _calls;")]
    [InlineData("RateCache[1] = 2; Memo.GetOrAdd(1, 2);", "static readonly ConcurrentDictionary<int, int> RateCache = [], Memo = [];")]
    [InlineData("_a ??= new(); if (_b is null) _b = new();", "static Data? _a, _b;")]
    [InlineData("Current.Value = 1;", "static readonly AsyncLocal<int> Current = new();")]
    [InlineData("", "static int _fee; public static void Configure(int fee) => _fee = fee;")]
    public Task The_state_constants_and_caches_are_accepted(string statements, string members) =>
        VerifyAsync("AP0105", Handling(statements, members));

    [Fact]
    public Task A_collection_lasts_only_if_the_constructor_is_given_it() => VerifyAsync("AP0105", """
        public class E : Entity<Data>
        {
            readonly ConcurrentQueue<int> _given, _own;
            public E(ConcurrentQueue<int> given) { _given = given; _own = new(); }
            public void Handle(Go go) { _given.Enqueue(1); [|_own.Enqueue(1)|]; }
        }
        """);
}
