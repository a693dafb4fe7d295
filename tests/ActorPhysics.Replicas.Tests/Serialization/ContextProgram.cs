using System.Buffers;
using System.Collections.Immutable;
using System.Numerics;
using System.Text;
using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Replicas.Tests.Serialization;

/// <summary>Prints the bytes of values of many shapes. It is a program, because reflection can be switched off only for a whole process.</summary>
internal static partial class ContextProgram
{
    public static void Main() => Console.Write(string.Join('\n', [.. Supported(Generated.Default), .. NeedingReflection(Generated.Default)]));

    public static string[] Supported(JsonSerializerContext? json)
    {
        var cell = new Cell { Value = 1 };
        return
        [
            Store(json, 5L),
            Store<Shape>(json, new Line("é<", DayOfWeek.Friday, [new Point(1, null)], [1, 2])),
            Store<Shape>(json, new Line("\ud800", default, [new Point(double.NaN, 2)], [])),
            Store<Shape>(json, new Dot()),
            Store(json, ImmutableSortedDictionary.Create<string, Point>(StringComparer.Ordinal).Add("b", default).Add("C", default)),
            Store(json, new Books(new(StringComparer.OrdinalIgnoreCase) { ["a"] = 1, ["B"] = 2 }, new(StringComparer.Ordinal) { "x" }, new() { [3] = "c" })),
            Store(json, Inbox<long>.Empty.With(default, "key", "request"u8, 7)),
            Store(json, new SortedList<string, Cell>(StringComparer.Ordinal) { ["a"] = cell, ["b"] = cell }),
            Store(json, new Cell[] { cell }),
            Store(json, new Hidden().With(4)),
            Store(json, new Settings { Retries = 0 }),
            Store(json, BigInteger.Pow(10, 30)),
            Read<Settings>(json, """{"retries":1}"""),
            Read<Settings>(json, "{}"),
            Read<Shape>(json, """{"$type":"dot","extra":1}"""),
            Read<Order>(json, """{"cents":5,"fax":"1"}"""),
            Send(json, new Order(5)),
            Send(json, new Order(5, "a", Retries: 0) { Express = true }),
            Read<Books>(json, """{"totals":null,"names":[],"notes":{}}"""),
        ];
    }

    public static string[] NeedingReflection(JsonSerializerContext? json) =>
    [
        Store(json, new Stack<long>([1, 2])),
        Store(json, (1L, "a")),
        Store(json, default(ImmutableArray<Point>)),
        Store(json, Enumerable.Repeat(new Cell(), 2).ToArray()),
    ];

    public static StateMachineDefinition Define<T>(JsonSerializerContext? json, T initial) =>
        new StateMachineRegistry().Add("holder", () => new Holder<T>(initial), json).Find("holder", null, out _)!;

    /// <summary>The value as a snapshot, a command, the result of a restored machine, and the snapshot after that command.</summary>
    private static string Store<T>(JsonSerializerContext? json, T value)
    {
        try
        {
            StateMachineDefinition definition = Define(json, value);
            definition.RequireRestorable();
            IReplicatedStateMachine machine = definition.Create();
            byte[] snapshot = Snapshot(machine);
            machine.Restore(new MemoryStream(snapshot));
            ArrayBufferWriter<byte> command = new(), result = new();
            CodecOf<T>(json).Encode(value, command);
            machine.Apply(default, command.WrittenSpan, result);
            return Encoding.UTF8.GetString([.. snapshot, .. "|"u8, .. command.WrittenSpan, .. "|"u8, .. result.WrittenSpan, .. "|"u8, .. Snapshot(machine)]);
        }
        catch (Exception fault) when (fault is NotSupportedException or InvalidOperationException)
        {
            return $"refused: {fault.Message}";
        }
    }

    private static string Read<T>(JsonSerializerContext? json, string text) =>
        CodecOf<T>(json).TryDecode(Encoding.UTF8.GetBytes(text), out T? value, out string? refusal) ? $"{value}" : refusal;

    private static string Send<T>(JsonSerializerContext? json, T value)
    {
        var command = new ArrayBufferWriter<byte>();
        CodecOf<T>(json).ForRequests().Encode(value, command);
        return $"{Convert.ToHexString(command.WrittenSpan)} {Read<T>(json, Encoding.UTF8.GetString(command.WrittenSpan))}";
    }

    private static JsonCommandCodec<T> CodecOf<T>(JsonSerializerContext? json) => json is null ? new(JsonPayload.Strict) : JsonCommandCodec<T>.FromContext(json);

    private static byte[] Snapshot(IReplicatedStateMachine machine)
    {
        using var bytes = new MemoryStream();
        using IStateCapture capture = machine.Capture();
        capture.WriteTo(bytes);
        return bytes.ToArray();
    }

    private sealed class Holder<T>(T state) : StateMachine<T, T>
    {
        public override T Apply(in ApplyContext context, T command)
        {
            (command, state) = (state, command);
            return command;
        }

        public override IStateCapture Capture() => StateCapture.JsonNow(state);

        public override void Restore(Stream snapshot) => state = StateCapture.ReadJson<T>(snapshot);
    }

    [JsonDerivedType(typeof(Line), "line")]
    [JsonDerivedType(typeof(Dot), "dot")]
    internal abstract record Shape;

    internal sealed record Line(string LongName, DayOfWeek Day, ImmutableArray<Point> Points, byte[] Data) : Shape;

    internal sealed record Dot : Shape;

    internal readonly record struct Point(double X, long? Y);

    internal sealed record Books(SortedDictionary<string, long> Totals, SortedSet<string> Names, SortedList<long, string> Notes);

    internal sealed record Settings
    {
        public long Retries { get; init; } = 3;
        public long Delay { get; init; }
    }

    [RemovedMember("fax")]
    internal sealed record Order([FormerName("cents")] long Amount, string? Note = null, int Retries = 3)
    {
        public bool Express { get; init; }
    }

    internal sealed class Cell
    {
        public long Value { get; set; }
    }

    internal sealed class Hidden
    {
        private readonly List<long> _items = [];

        public long Last { get; private set; }

        public Hidden With(long item)
        {
            _items.Add(Last = item);
            return this;
        }
    }

    // These options must have no effect.
    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseUpper, WriteIndented = true, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonSerializable(typeof(Shape))]
    [JsonSerializable(typeof(ImmutableSortedDictionary<string, Point>))]
    [JsonSerializable(typeof(Books))]
    [JsonSerializable(typeof(Inbox<long>))]
    [JsonSerializable(typeof(Cell[]))]
    [JsonSerializable(typeof(SortedList<string, Cell>))]
    [JsonSerializable(typeof(Hidden))]
    [JsonSerializable(typeof(List<long>))]
    [JsonSerializable(typeof(Settings))]
    [JsonSerializable(typeof(Order))]
    [JsonSerializable(typeof(BigInteger))]
    [JsonSerializable(typeof(Stack<long>))]
    [JsonSerializable(typeof((long, string)))]
    internal sealed partial class Generated : JsonSerializerContext;
}
