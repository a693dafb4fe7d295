using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace ActorPhysics.Replicas.Tests.Serialization;

internal sealed class WithFields(int fixedValue)
{
    public readonly int Fixed = fixedValue;
    public string? Text;
}

internal sealed class WithPrivateSetter
{
    public int Count { get; private set; }

    public static WithPrivateSetter Of(int count) => new() { Count = count };
}

internal sealed class WithInitialContents
{
    public List<int> Items { get; } = [1, 2];

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Limit { get; set; } = 5;
}

internal sealed class Populated
{
    [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
    public SortedSet<string> Names { get; } = new(StringComparer.OrdinalIgnoreCase) { "root" };
}

internal class Encapsulated
{
    private readonly object _gate = new();
    private readonly List<int> _items = [];
    private readonly ConcurrentDictionary<string, int> _byName = new(StringComparer.OrdinalIgnoreCase);

    public Encapsulated() => View = _items.AsReadOnly();

    public IReadOnlyList<int> View { get; }

    public int Add(string name, int item)
    {
        lock (_gate)
        {
            _items.Add(item);
            return _byName.GetOrAdd(name, item);
        }
    }
}

internal sealed class EncapsulatedHeir : Encapsulated;

internal readonly struct Amount(int cents)
{
    public int Cents { get; } = cents;
}

internal sealed record FromFactory
{
    private FromFactory(int seed) => Value = seed;

    public int Value { get; }

    public static FromFactory Of(int seed) => new(seed);
}

internal sealed class Suit
{
    private Suit(string name) => Name = name;

    public static Suit Hearts { get; } = new("hearts");
    public string Name { get; }
}

internal sealed class Doubling(int value)
{
    public int Value { get; } = value * 2;
}

internal sealed class WithCaches(int[] items)
{
    private readonly Lazy<int> _largest = new(items.Max);
    private int? _sum;
    private int _hash;

    public int[] Items { get; } = items;
    public int Sum => _sum ??= Items.Sum();
    public int Largest => _largest.Value;
    public int Length { get; } = items.Length;

    [JsonIgnore]
    public Dictionary<int, int> Scratch { get; } = [];

    public override int GetHashCode() => _hash != 0 ? _hash : _hash = HashCode.Combine(Sum);
}

internal sealed class OrderBook
{
    public SortedSet<int> Bids { get; } = new(Comparer<int>.Create((left, right) => right.CompareTo(left)));
    public SortedSet<int> Asks { get; } = [];
}

internal sealed class Folder
{
    public Folder? Parent { get; set; }
    public List<Folder> Children { get; } = [];
}

internal sealed class Link
{
    public int Value { get; set; }
    public Link? Next { get; set; }
}

[JsonDerivedType(typeof(Dot), "dot")]
internal abstract record Figure;

internal sealed record Dot((int X, int Y) At) : Figure;

internal sealed record Blob : Figure;

internal record Animal(string Name);

internal sealed record Dog(string Name, int Tricks) : Animal(Name);

internal sealed class Basket : List<int>
{
    public string? Owner { get; set; }
}

internal sealed class AmountAsNumber : JsonConverter<Amount>
{
    public override Amount Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => new(reader.GetInt32());

    public override void Write(Utf8JsonWriter writer, Amount value, JsonSerializerOptions options) => writer.WriteNumberValue(value.Cents);
}

internal sealed record Priced([property: JsonConverter(typeof(AmountAsNumber))] Amount UnitPrice, (int, int) Size);

[JsonSerializable(typeof(Priced))]
[JsonSerializable(typeof(Animal))]
internal sealed partial class GeneratedContext : JsonSerializerContext;
