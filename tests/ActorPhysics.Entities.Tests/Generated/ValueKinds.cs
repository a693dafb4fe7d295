using System.Text.Json;
using System.Text.Json.Serialization;

namespace ActorPhysics.Entities.Tests.Generated;

/// <summary>A type that a generated member may have, with C# expressions for its values.</summary>
internal sealed record ValueKind(string Type, params string[] Values)
{
    public static ValueKind[] All { get; } =
    [
        new("int", "0", "500", "-7") { Wider = "long", Narrower = "byte" },
        new("int?", "null", "0", "9") { Wider = "long?", Narrower = "int" },
        new("ulong", "0", "0x1_0000_0001", "ulong.MaxValue") { Narrower = "double" },
        new("decimal", "0m", "0.00m", "1.5m", "1.50m", "79228162514264337593543950335m"),
        new("double", "0", "-0.0", "0.1 + 0.2", "double.NaN", "1e300") { Narrower = "float" },
        new("bool", "false", "true"),
        new("string", "null", "\"\"", "\"größe+\"", "\"\\ud800\"") { Narrower = "int" },
        new("DayOfWeek", "DayOfWeek.Sunday", "DayOfWeek.Friday", "(DayOfWeek)42"),
        new("Guid", "Guid.Empty", "new Guid(1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0)"),
        new("DateTime", "default", "new DateTime(638000000000000001, DateTimeKind.Utc)"),
        new("DateTimeOffset", "default", "new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.FromHours(2))"),
        new("BigInteger", "0", "BigInteger.Pow(7, 70)"),
        new("byte[]", "null", "[]", "[1, 255]"),
        new("(int, string)", "default", "(1, \"a\")", "(2, \"b\")"),
        new("KeyValuePair<string, int>", "default", "new(\"a\", 1)"),
        new("Sku", "default", "new Sku(3)", "new Sku(4)"),
        new("Sku?", "null", "new Sku(3)", "new Sku(4)"),
        new("long", "0", "5", "6") { Attribute = "JsonConverter(typeof(NegatingConverter))" },
        new("Money", "null", "new Money(5, \"EUR\")", "new Money(6)"),
        new("Secret", "null", "Secret.Of(1)", "Secret.Of(2)"),
        new("Pet", "null", "new Dog(1)", "new Dog(2)", "new Cat { Name = \"tom\" }"),
        new("List<string>", "null", "[]", "[\"a\"]", "[\"b\", \"a\", \"b\"]") { Wider = "string[]", Narrower = "HashSet<string>" },
        new("List<int>", "[]", "[65, 66]") { Wider = "Queue<long>", Narrower = "string" },
        new("List<Sku>", "[]", "[new Sku(1)]", "[new Sku(2)]"),
        new("IReadOnlyList<Money>", "[]", "[new Money(1), new Money(2)]"),
        new("ImmutableArray<int>", "default", "[]", "[1, 2]"),
        new("Stack<int>", "new()", "new([1, 2, 3])"),
        new("int[,]", "null", "new int[,] { { 1, 2 }, { 3, 4 } }"),
        new("Wallets", "[]", "[new Money(1)]", "[new Money(2), new Money(3)]"),
        new("HashSet<string>", "[]", "[\"a\", \"A\"]", "new(StringComparer.OrdinalIgnoreCase)", "new(StringComparer.OrdinalIgnoreCase) { \"b\" }"),
        new("SortedSet<string>", "[]", "new(StringComparer.Ordinal) { \"b\", \"B\" }", "new(StringComparer.OrdinalIgnoreCase) { \"c\" }"),
        new("Dictionary<string, int>", "new()", "new() { [\"$comparer\"] = 1 }", "new(StringComparer.OrdinalIgnoreCase) { [\"a\"] = 2 }"),
        new("Dictionary<Sku, Secret>", "new()", "new() { [new Sku(1)] = Secret.Of(3) }"),
        new("IDictionary<string, int>", "new Dictionary<string, int>()", "new SortedList<string, int>(StringComparer.Ordinal) { [\"a\"] = 2 }"),
        new("ICollection<int>", "new List<int> { 1, 1 }", "new HashSet<int> { 2 }"),
        new("SortedSet<int>", "new(new Descending())", "new(new Descending()) { 1, 2 }") { NeedsInitializer = true },
    ];

    public string? Attribute { get; init; }

    /// <summary>A type that holds all its values.</summary>
    public string? Wider { get; init; }

    /// <summary>A type that holds only some of its values.</summary>
    public string? Narrower { get; init; }

    /// <summary>A custom comparer is code, so only the initializer can bring it back.</summary>
    public bool NeedsInitializer { get; init; }
}

[JsonConverter(typeof(SkuConverter))]
public readonly record struct Sku(int Number);

public sealed record Money(long Cents, string Currency = "USD");

public sealed class Wallets : List<Money>;

public sealed class Secret
{
    private readonly int _code;

    private Secret(int seed) => _code = seed * 3;

    public static Secret Of(int seed) => new(seed);

    public override string ToString() => $"{_code}";
}

[JsonDerivedType(typeof(Dog), "dog")]
[JsonDerivedType(typeof(Cat), 2)]
public abstract class Pet;

public sealed class Dog(int tricks) : Pet
{
    public int Tricks { get; } = tricks;
}

public sealed class Cat : Pet
{
    public string? Name;
}

public sealed class Descending : IComparer<int>
{
    public int Compare(int x, int y) => y.CompareTo(x);
}

public sealed class SkuConverter : JsonConverter<Sku>
{
    public override Sku Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => new(reader.GetInt32());

    public override void Write(Utf8JsonWriter writer, Sku value, JsonSerializerOptions options) => writer.WriteNumberValue(value.Number);
}

public sealed class NegatingConverter : JsonConverter<long>
{
    public override long Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => -reader.GetInt64();

    public override void Write(Utf8JsonWriter writer, long value, JsonSerializerOptions options) => writer.WriteNumberValue(-value);
}
