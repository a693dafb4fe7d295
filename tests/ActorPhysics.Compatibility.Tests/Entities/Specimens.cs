using System.Collections.Immutable;
using System.Numerics;
using System.Text.Json.Serialization;
using ActorPhysics.Entities;
using ActorPhysics.Wire.Machines;
using static System.FormattableString;

namespace ActorPhysics.Compatibility.Tests.Entities;

internal sealed record Visit : IRequest<string>;

/// <summary>A state that release 0.3.0 stores in a certain JSON form. Released data holds the names of these classes' members.</summary>
internal abstract class Specimen
{
    public int Visits { get; set; }

    public abstract void Fill();

    /// <summary>Shows every value, without a serializer.</summary>
    public abstract string Describe();

    protected static string List<T>(IEnumerable<T> items) => string.Join(',', items);
}

/// <summary>The first visit fills the state, and each later one has it stored again.</summary>
internal sealed class Showcase<TState> : Entity<TState>
    where TState : Specimen, new()
{
    public string Handle(Visit _)
    {
        if (State.Visits++ == 0)
        {
            State.Fill();
        }

        return $"{State.Visits}: {State.Describe()}";
    }
}

[JsonDerivedType(typeof(Card), "card")]
[JsonDerivedType(typeof(Cash), "cash")]
internal abstract record Payment;
internal sealed record Card(string Number) : Payment;
internal sealed record Cash(int Cents) : Payment;
internal readonly record struct Seat(int Row, char Letter);

internal sealed class Person
{
    public string Name { get; set; } = "";
}

/// <summary>Plain JSON, with an index of every kind.</summary>
internal sealed class PlainState : Specimen
{
    [Indexed] public string? Owner { get; set; }
    [Indexed] public long Cents { get; set; }
    [Indexed] public bool IsOpen { get; set; }
    [Indexed] public DayOfWeek Payday { get; set; }
    [Indexed] public Guid Token { get; set; }
    [Indexed] public DateOnly Since { get; set; }
    [Indexed] public List<string> Tags { get; set; } = ["initial"];
    public string? Cleared { get; set; } = "initial";
    public decimal Rate { get; set; }
    public DateTimeOffset At { get; set; }
    public byte[] Bytes { get; set; } = [];
    public Dictionary<string, int> Stock { get; set; } = [];
    public ImmutableList<Payment> Payments { get; set; } = [];
    public long Doubled => Cents * 2;

    [JsonPropertyName("e-mail")] public string? Mail { get; set; }
    [FormerName("town")] public string? City { get; set; }

    public override void Fill()
    {
        Owner = "Zoë";
        Cents = 500;
        IsOpen = true;
        Payday = DayOfWeek.Friday;
        Token = new Guid("00000000-0000-0000-0000-00000000002a");
        Since = new DateOnly(2020, 2, 29);
        Tags = ["tea", "milk"];
        Cleared = null;
        Rate = 1.50m;
        At = new DateTimeOffset(2021, 3, 4, 5, 6, 7, TimeSpan.FromHours(2));
        Bytes = [0, 255];
        Stock = new() { ["Tea"] = 2, ["Jam"] = 1 };
        Payments = [new Card("4242"), new Cash(7)];
        Mail = "zoe@example.com";
        City = "Oslo";
    }

    public override string Describe() =>
        Invariant($"{Owner} {Cents} {IsOpen} {Payday} {Token} {Since:O} {List(Tags)} {Cleared ?? "null"} {Rate} {At:O} ")
        + $"{List(Bytes)} {List(Stock)} {List(Payments)} {Doubled} {Mail} {City}";
}

/// <summary>Form 1: what System.Text.Json alone would not bring back.</summary>
internal sealed class ExactState : Specimen
{
    public Stack<int> Undo { get; set; } = [];
    public Dictionary<Seat, string> Seats { get; set; } = [];
    public SortedSet<string> Sorted { get; set; } = [];
    public Dictionary<string, int> AnyCase { get; set; } = [];
    [Indexed] public HashSet<string> Labels { get; set; } = [];
    public int[,] Grid { get; set; } = new int[0, 0];
    public BigInteger Large { get; set; }
    public double Ratio { get; set; }
    public string Half { get; set; } = "";

    public override void Fill()
    {
        Undo = new([1, 2, 3]);
        Seats[new Seat(4, 'C')] = "anna";
        Sorted = new(StringComparer.Ordinal) { "a", "B" };
        AnyCase = new(StringComparer.OrdinalIgnoreCase) { ["Tea"] = 2 };
        Labels = new(StringComparer.OrdinalIgnoreCase) { "red" };
        Grid = new[,] { { 1, 2, 3 }, { 4, 5, 6 } };
        Large = BigInteger.Pow(10, 25);
        Ratio = double.NaN;
        Half = "\ud83d";
    }

    public override string Describe() => $"{List(Undo)} {List(Seats)} {List(Sorted)} {AnyCase.ContainsKey("TEA")} {Labels.Contains("RED")} "
        + Invariant($"{Grid.GetLength(0)}x{List(Grid.Cast<int>())} {Large} {Ratio} {(int)Half.Single():x}");
}

/// <summary>Form 1 with numbered objects.</summary>
internal sealed class SharedState : Specimen
{
    public List<Person> Team { get; set; } = [];
    public Person? Captain { get; set; }

    public override void Fill()
    {
        Team = [new Person { Name = "anna" }, new Person { Name = "ben" }, new Person { Name = "ben" }];
        Captain = Team[1];
    }

    public override string Describe() => List(Team.Select(each => ReferenceEquals(each, Captain) ? $"{each.Name}*" : each.Name));
}

internal abstract class SerialState : Specimen
{
    private int _serial;

    protected int Serial => _serial;

    public override void Fill() => _serial = 77;
}

/// <summary>Form 2: members that no public setter restores.</summary>
internal sealed class FieldState : SerialState
{
    [Indexed] public int Level;

    private readonly List<string> _lines = [];
    private string _nick = "";
    private Person? _favourite;

    [Indexed] public long Cents { get; private set; }
    public List<Person> Friends { get; } = [new Person { Name = "initial" }];
    public IReadOnlyList<string> Lines => _lines;
    public (int Count, string Unit) Amount { get; set; } = (0, "");
    public string Nick { get => _nick; set => _nick = value.Trim(); }
    public Coupon? Coupon { get; set; }
    internal DayOfWeek Hidden { get; set; }

    public override void Fill()
    {
        base.Fill();
        Level = 3;
        _lines.AddRange("one", "two");
        Cents = 500;
        Friends[0] = _favourite = new Person { Name = "carl" };
        Amount = (2, "kg");
        Nick = "zed";
        Coupon = Coupon.Of("SALE");
        Hidden = DayOfWeek.Monday;
    }

    public override string Describe() =>
        $"{Serial} {Level} {List(Lines)} {Cents} {Friends.Single().Name} {ReferenceEquals(_favourite, Friends[0])} "
        + $"{Amount} {Nick} {Coupon?.Code} {Hidden}";
}

internal sealed class Coupon
{
    private Coupon(string code) => Code = code;

    public string Code { get; }

    public static Coupon Of(string code) => new(code);
}

/// <summary>Plain JSON although it has fields, because they keep their initial values.</summary>
internal sealed class UntouchedState : Specimen
{
    public int Level = 1;

    public long Price { get; private set; } = 900;
    public long Cents { get; set; }
    public List<string> Items { get; set; } = [];

    public override void Fill()
    {
        Cents = 500;
        Items = ["tea", "milk"];
    }

    public override string Describe() => $"{Level} {Price} {Cents} {List(Items)}";
}
