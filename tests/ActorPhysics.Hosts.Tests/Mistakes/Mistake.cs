using System.Reflection;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Testing;
using Microsoft.CodeAnalysis.Emit;

namespace ActorPhysics.Hosts.Tests.Mistakes;

public sealed record Order(long Cents);

public sealed record Ask;

/// <summary>An edit to a small correct machine, and what each line of defence says of it. Null: nothing.</summary>
/// <param name="Edits">Pairs of a text of <see cref="Correct"/> and its replacement.</param>
internal sealed record Mistake(params string[] Edits)
{
    private const string Correct = """
        using ActorPhysics.Hosts.Tests.Mistakes;

        public sealed class Books { public long Cents { get; set; } public string Note { get; set; } = ""; }

        public sealed class Shop : StateMachine<Order, long, Ask, long>, ITransactional<Order, long, Ask, long>
        {
            private Books _books = new();
            private long _orders;

            public override long Apply(in ApplyContext context, Order order)
            {
                if (_books.Cents + order.Cents < 0) return -1;
                _books.Cents += order.Cents;
                _books.Note = "sold";
                context.Emit("mail", "", "thanks"u8);
                return ++_orders;
            }

            public override long Query(Ask query) => _books.Cents;
            public override IStateCapture Capture() => StateCapture.JsonNow(new Saved(_books, _orders));
            public override void Restore(Stream snapshot) { var saved = StateCapture.ReadJson<Saved>(snapshot); _books = saved.Books; _orders = saved.Orders; }
            public StateMachine<Order, long, Ask, long> Fork() => new Shop { _books = new Books { Cents = _books.Cents, Note = _books.Note }, _orders = _orders };
            public string? ObjectionIn(long result) => result < 0 ? "not covered" : null;
        }

        public sealed record Saved(Books Books, long Orders = 0);
        """;

    /// <summary>The analyzer's rule.</summary>
    public string? Compiler { get; init; }

    /// <summary>A part of the test kit's failure.</summary>
    public string? TestKit { get; init; }

    /// <summary>A part of the reason why a node does not start, or does not become ready.</summary>
    public string? Start { get; init; }

    /// <summary>A part of the degraded health of a node that serves.</summary>
    public string? Health { get; init; }

    /// <summary>How the correct machine ends before the mistake is deployed; null if the mistake runs from the beginning.</summary>
    public Func<HostCluster, Task>? After { get; init; }

    public int Nodes { get; init; } = 1;

    public string Settings { get; init; } = "";

    public string Source => Edits.Chunk(2).Aggregate(Correct, (source, edit) =>
    {
        Assert.Contains(edit[0], source, StringComparison.Ordinal);
        return source.Replace(edit[0], edit[1], StringComparison.Ordinal);
    });

    /// <summary>Compiles the machine into an assembly of its own, and returns its factory.</summary>
    public Func<StateMachine<Order, long, Ask, long>> Build()
    {
        using var image = new MemoryStream();
        EmitResult result = MachineSource.Compile(Source, """
            public static class Factory { public static StateMachine<ActorPhysics.Hosts.Tests.Mistakes.Order, long, ActorPhysics.Hosts.Tests.Mistakes.Ask, long> Create() => new Shop(); }
            """).Emit(image);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics));
        return Assembly.Load(image.ToArray()).GetType("Factory")!.GetMethod("Create")!.CreateDelegate<Func<StateMachine<Order, long, Ask, long>>>();
    }
}
