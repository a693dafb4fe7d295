using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace ActorPhysics.Entities.Tests.Positions;

/// <param name="Sound">They come back from everywhere.</param>
internal sealed record Row(Type Type, object?[] Sound)
{
    /// <summary>Ordinary JSON has no notation for these, so a call to another system may refuse them.</summary>
    public object?[] OnlyOurs { get; init; } = [];

    /// <summary>Any position may refuse these.</summary>
    public object?[] Doubtful { get; init; } = [];

    /// <summary>System.Text.Json does not read these as it writes them, and it speaks for us to web services. All other places keep them.</summary>
    public object?[] NotEchoed { get; init; } = [];
}

[JsonDerivedType(typeof(Dog), "dog")]
public record Animal(string Name);

public sealed record Dog(string Name, int Tricks) : Animal(Name);

public readonly record struct Point(int X, int Y);

/// <summary>Awkward values of each type in the table "What comes back" of docs/reference/serialization.md.</summary>
internal static class ListedValues
{
    private const string HalfPair = "a\ud800";

    public static Row[] Rows { get; } =
    [
        Of("", "null", "$comparer", "\0\"\\é😀 \t") with { NotEchoed = [HalfPair] },
        Of('\0', '"') with { NotEchoed = ['\ud800'] },
        Of(false, true),
        Of(0, long.MinValue),
        Of(UInt128.Zero, UInt128.MaxValue),
        Of(0m, 1.10m, 0.00m, decimal.MinValue, 1e-28m),
        Of(0, -0.0, double.Epsilon, double.MaxValue, 0.1 + 0.2) with { OnlyOurs = [double.NaN, double.NegativeInfinity] },
        Of(0, -0f, float.MaxValue, 0.1f) with { OnlyOurs = [float.NaN] },
        Of(Half.Zero, Half.MaxValue, Half.Epsilon) with { OnlyOurs = [Half.PositiveInfinity] },
        Of(BigInteger.Zero, -BigInteger.Pow(10, 40) - 1),
        Of(Complex.Zero) with { NotEchoed = [new Complex(0.1, -2)], OnlyOurs = [Complex.NaN] },
        Unechoed(default, new Rune(0x1F600)),
        Of(new StringBuilder(), new("tea")) with { NotEchoed = [new StringBuilder(HalfPair)] },
        Of(default, FileShare.Read | FileShare.Delete) with { OnlyOurs = [(FileShare)(-1024)] },
        Of(default, DateTime.MaxValue, DateTime.UnixEpoch.AddTicks(1), DateTime.UnixEpoch.ToLocalTime()),
        Of(default, DateTimeOffset.MaxValue, DateTimeOffset.UnixEpoch.ToOffset(TimeSpan.FromMinutes(-210))),
        Of(default, DateOnly.MaxValue),
        Of(default, TimeOnly.MaxValue),
        Of(default, TimeSpan.MinValue),
        Of(Guid.Empty, Guid.AllBitsSet),
        Of(new Uri("HTTP://Example.com:80/a%2Fb/../c d#é"), new("/a?b", UriKind.Relative), new("", UriKind.Relative)) with
        {
            Doubtful = [new Uri(Path.GetFullPath("/a b")), new Uri(HalfPair, UriKind.Relative)],
        },
        Of(new Version(), new(1, 2, 0), new(1, 2, 3, 4)),
        Of(IPAddress.Loopback, IPAddress.Parse("fe80::1%3"), IPAddress.Loopback.MapToIPv6()),
        Of(new IPEndPoint(IPAddress.IPv6Loopback, 0), new(IPAddress.Any, 65535)),
        Unechoed(new BitArray(0), new([true, false, false])),
        Of(Json("""{"$id":1.10,"#":[null,1e400],"$version":3,"A":{},"a":"é"}"""), Json("\"\""), Json("[ ]")) with
        {
            NotEchoed = [Json("""{"a":1,"a":{"b":2}}""")],
            Doubtful = [default(JsonElement), Json("null"), Json("\"\\ud800\"")],
        },
        Of(JsonNode.Parse("""{"$type":[null,1.10],"A":1}"""), new JsonArray(), JsonValue.Create(5)) with
        {
            NotEchoed = [new JsonObject { ["A"] = 1, ["a"] = 2 }],
            Doubtful = [JsonValue.Create(double.NaN), new JsonArray(JsonValue.Create(HalfPair)), new JsonObject { [HalfPair] = 1 }],
        },
        Of<byte[]>([], [0, 255]),
        Of<int?[]>([], [null, 1]),
        Of<int[,]>() with { OnlyOurs = [new int[0, 2], new[,] { { 1, 2 }, { 3, 4 } }] },
        Of<ImmutableArray<int>>([], [2, 1]) with { Doubtful = [default(ImmutableArray<int>)] },
        Of<IReadOnlyList<string>>([], ["b", "a"]),
        Of(new Queue<int>([2, 1, 3])),
        Unechoed(new Stack<int>([2, 1, 3])),
        Unechoed(new ConcurrentStack<int>([2, 1, 3])),
        Unechoed(ImmutableStack.Create(2, 1, 3)),
        Of(ImmutableQueue.Create(2, 1, 3)),
        Of<PriorityQueue<string, int>>() with { OnlyOurs = [new PriorityQueue<string, int>([("b", 2), ("a", 1), ("c", 2)])] },
        Of(new HashSet<string>(["b", "A"], StringComparer.OrdinalIgnoreCase)),
        Of(new SortedSet<string>(["b", "A"], StringComparer.Ordinal)),
        Of(new SortedDictionary<int, string> { [2] = "b", [-1] = "a" }),
        Of(new OrderedDictionary<string, int> { ["b"] = 1, ["B"] = 2, [""] = 3 }),
        Of((0, ""), (1, "a")),
        Of(Tuple.Create(1, "a")),
        Of(default, new Point(1, -1)),
        Of(new Animal("cat"), new Dog("rex", 2)),
    ];

    /// <summary>Shows all that tells two values apart, without the serializer's help.</summary>
    public static string Show(object? value) => value switch
    {
        null => "nothing",
        string or char or StringBuilder => $"'{string.Concat(value.ToString()!.Select(c => c is >= ' ' and <= '~' ? $"{c}" : $"\\{(int)c:x}"))}'",
        DateTime or DateTimeOffset or TimeOnly => ((IFormattable)value).ToString("O", CultureInfo.InvariantCulture),
        Uri uri => $"{uri.IsAbsoluteUri} {Show(uri.ToString())}",
        JsonElement { ValueKind: JsonValueKind.Object } json => $"object {Show(json.EnumerateObject().Select(each => (each.Name, each.Value)))}",
        JsonElement { ValueKind: JsonValueKind.Array } json => Show(json.EnumerateArray()),
        JsonElement { ValueKind: JsonValueKind.String } json when json.GetRawText().Contains("ud800") => json.GetRawText(),
        JsonElement json => $"{json.ValueKind} {json}",
        JsonValue json when json.TryGetValue(out double number) && double.IsNaN(number) => "NaN",
        JsonValue json => json.TryGetValue(out string? text) ? Show(text) : json.ToJsonString(),
        ImmutableArray<int> { IsDefault: true } => "default",
        int[,] grid => $"{grid.GetLength(1)} wide {Show(grid.Cast<int>())}",
        PriorityQueue<string, int> queue => Show(queue.UnorderedItems),
        IEnumerable items => $"[{string.Join(", ", items.Cast<object?>().Select(Show))}]",
        ITuple tuple => Show(Enumerable.Range(0, tuple.Length).Select(index => tuple[index])),
        _ when value.GetType().IsGenericType => Show(value.GetType().GetProperties().Select(property => property.GetValue(value))),
        _ => string.Create(CultureInfo.InvariantCulture, $"{value}"),
    };

    private static Row Of<T>(params T[] sound) => new(typeof(T), [.. sound]);

    private static Row Unechoed<T>(params T[] values) => Of<T>() with { NotEchoed = [.. values] };

    private static JsonElement Json(string text) => JsonElement.Parse(text);
}
