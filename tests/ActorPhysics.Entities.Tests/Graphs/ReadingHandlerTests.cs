using System.Collections;
using System.Runtime.InteropServices;
using ActorPhysics.Entities.Types;
using ActorPhysics.Testing;

namespace ActorPhysics.Entities.Tests.Graphs;

/// <summary>Only a handler that certainly neither changes nor keeps its state gets it without a copy.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ReadingHandlerTests
{
    private static readonly EntityType Type = new(new EntityTypes(), typeof(Cart), "cart");

    public static TheoryData<string> Requests =>
        [.. typeof(Cart).GetMethods().Where(each => each.Name == "Handle").Select(each => each.GetParameters()[0])
            .Select(request => request.ParameterType.Name)];

    [Theory]
    [MemberData(nameof(Requests))]
    public void The_code_of_a_handler_decides(string request) =>
        Assert.Equal(request is ['R', 'e', 'a', 'd', ..], Type.Readers!.Include(Type.HandlerNamed(request)));

    [Fact]
    public async Task A_reader_allocates_nothing_for_a_large_state()
    {
        var state = new CartState { Lines = [.. Enumerable.Range(0, 5000).Select(_ => new Line { Count = 2 })] };
        var stored = new StoredState(Type.StateCodec.Encode(state));
        var services = new HandlerServices(Application: null, TimeProvider.System);
        long allocated = 0;

        // The first runs are checked against the stored bytes.
        for (int run = 0; run < 20; run++)
        {
            allocated = GC.GetAllocatedBytesForCurrentThread();
            (var outcome, stored) =
                await Type.RunAsync("id", stored, Type.HandlerNamed(nameof(ReadSum)).Encode(new ReadSum()), services);
            allocated = GC.GetAllocatedBytesForCurrentThread() - allocated;
            Assert.Equal(("10000", false), (outcome.Reply.Json.ToStringUtf8(), outcome.HasState));
        }

        Assert.InRange(allocated, 1, 40_000);
    }

    [Fact]
    public void A_state_whose_virtual_method_writes_is_always_copied()
    {
        var type = new EntityType(new EntityTypes(), typeof(Counted), "counted");

        Assert.False(type.Readers!.Include(type.HandlerNamed(nameof(ReadSum))));
    }

    [Fact]
    public void An_entity_that_writes_as_it_is_disposed_always_gets_a_copy()
    {
        var type = new EntityType(new EntityTypes(), typeof(Disposing), "disposing");

        Assert.False(type.Readers!.Include(type.HandlerNamed(nameof(ReadSum))));
    }

    public sealed record ReadSum : IRequest<int>;
    public sealed record ReadByLoop(int Least) : IRequest<Summary>;
    public sealed record ReadLines(string Name) : IRequest<Line[]>;
    public sealed record ReadWhole : IRequest<CartState>;
    public sealed record ReadText : IRequest<string>;
    public sealed record ReadOrRefuse(string Name) : IRequest<int>;
    public sealed record Set : IRequest<int>;
    public sealed record SetInLambda : IRequest<int>;
    public sealed record SetInHelper : IRequest<int>;
    public sealed record SetInOverride : IRequest<int>;
    public sealed record SetInSequence : IRequest<int>;
    public sealed record SetInConstructor : IRequest<int>;
    public sealed record SetByOut : IRequest<bool>;
    public sealed record SetItem : IRequest<int>;
    public sealed record SetItemByOut : IRequest<bool>;
    public sealed record SetBySpan : IRequest<int>;
    public sealed record SetByCopy : IRequest<int>;
    public sealed record SetByReflection : IRequest<int>;
    public sealed record Sort : IRequest<int>;
    public sealed record AddByInterface : IRequest<int>;
    public sealed record AddByMethodGroup : IRequest<int>;
    public sealed record Replace : IRequest<int>;
    public sealed record Remove : IRequest<int>;
    public sealed record LeakToStatic : IRequest<int>;
    public sealed record LeakToService : IRequest<int>;
    public sealed record LeakToDelegate : IRequest<int>;

    public sealed class LeakToRequest : IRequest<int>
    {
        public Line? Seen { get; set; }
    }

    public sealed record Summary(string Id, int Count);

    public sealed record Money(long Cents);

    public sealed class Line
    {
        public string Name { get; set; } = "";
        public int Count { get; set; }
        public Money? Price { get; set; }
    }

    public sealed class CartState
    {
        public int Visits;

        public List<Line> Lines { get; set; } = [];
        public Dictionary<string, int> Stock { get; set; } = [];
        public int[] Marks { get; set; } = [0];
    }

    public sealed class Service
    {
        public Line? Seen { get; set; }
    }

    public abstract class Visitor
    {
        public abstract int Visit(Line line);
    }

    public sealed class Writer : Visitor
    {
        public Writer(Line? first = null) => first?.Count = 0;

        public override int Visit(Line line) => 0;
    }

    public sealed class LateWriter : Visitor
    {
        public override int Visit(Line line) => line.Count++;
    }

    public sealed class Sequence(Line line) : IEnumerable
    {
        public IEnumerator GetEnumerator() => Enumerable.Range(0, line.Count++).GetEnumerator();
    }

    public sealed class Cart(Service? service = null) : Entity<CartState>
    {
        private static readonly Func<Line, int> Stored = line => line.Count++;

        public static Line? Last { get; set; }

        private Line First => State.Lines[0];

        public int Handle(ReadSum _) => State.Lines.Sum(line => line.Count);

        public Summary Handle(ReadByLoop read)
        {
            int count = 0;
            foreach (Line line in State.Lines)
            {
                count += line.Count >= read.Least ? line.Count : 0;
            }

            return new Summary(Id, count);
        }

        public Line[] Handle(ReadLines read) =>
            State.Lines.Where(line => line.Name == read.Name).OrderBy(line => line.Price?.Cents).ToArray();

        public CartState Handle(ReadWhole _) => State;

        public string Handle(ReadText _) => $"{Exists} {First.Price} {Math.Max(First.Count, 1):N0}";

        public int Handle(ReadOrRefuse read) =>
            State.Stock.TryGetValue(read.Name, out int count) ? count : throw new RefusedException("There is none.");

        public int Handle(Set _) => First.Count++;

        public int Handle(SetInLambda _) => State.Lines.Sum(line => line.Count++);

        public int Handle(SetInHelper _) => Touch(First);

        public int Handle(SetInOverride _) => ((Visitor)new LateWriter()).Visit(First);

        public int Handle(SetInSequence _) => new Sequence(First).Cast<int>().Count();

        public int Handle(SetInConstructor _) => new Writer(First).Visit(First);

        public bool Handle(SetByOut _) => State.Stock.TryGetValue("a", out State.Visits);

        public int Handle(SetItem _) => State.Marks[0] = 1;

        public bool Handle(SetItemByOut _) => State.Stock.TryGetValue("a", out State.Marks[0]);

        public int Handle(SetBySpan _) => (CollectionsMarshal.AsSpan(State.Lines)[0] = First).Count;

        public int Handle(SetByCopy _) => Do(() => State.Stock.Values.CopyTo(State.Marks, 0));

        public int Handle(SetByReflection _) => Do(() => typeof(Line).GetProperty("Count")!.SetValue(First, 1));

        public int Handle(Sort _) => Do(() => State.Lines.Sort((one, other) => one.Count - other.Count));

        public int Handle(AddByInterface _) => ((IList)State.Lines).Add(First);

        public int Handle(AddByMethodGroup _) => Do(State.Lines.Clear);

        public int Handle(Replace _) => (State = null!).Visits;

        public int Handle(Remove _) => Do(Delete);

        public int Handle(LeakToStatic _) => (Last = First).Count;

        public int Handle(LeakToService _) => (service!.Seen = First).Count;

        public int Handle(LeakToDelegate _) => State.Lines.Sum(Stored);

        public int Handle(LeakToRequest request) => (request.Seen = First).Count;

        private static int Touch(Line line) => line.Count++;

        private static int Do(Action action)
        {
            action();
            return 0;
        }
    }

    public sealed class CountedState
    {
        public int Views { get; set; }

        public override string ToString() => $"{Views++}";
    }

    public sealed class Counted : Entity<CountedState>
    {
        public int Handle(ReadSum _) => $"{State}".Length;
    }

    public sealed class Disposing : Entity<Line>, IDisposable
    {
        public int Handle(ReadSum _) => State.Count;

        public void Dispose() => State.Count++;
    }
}
