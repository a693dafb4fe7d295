using System.Text.Json;
using System.Text.Json.Serialization;
using static ActorPhysics.Entities.Tests.Stored;

namespace ActorPhysics.Entities.Tests;

/// <summary>Converters that hand the serializer what plain JSON cannot hold.</summary>
public sealed class ConverterTests
{
    [Fact]
    public void A_stack_keeps_its_order()
    {
        Assert.Equal([2, 1], Copy<Passed<Stack<int>>>(state => state.Value = new(new Stack<int>([1, 2]))).Value!.Inner);
        Assert.Equal([2, 1], Read<Passed<Stack<int>>>("""{"value":[2,1]}""" + FieldsTrailer).Value!.Inner);
        Assert.Equal([2, 1], Read<Passed<Stack<int>>>("""{"value":[2,1]}""").Value!.Inner);
    }

    [Fact]
    public void A_converter_may_turn_the_stack_over_itself() =>
        Assert.Equal([2, 1], Copy<Turned>(state => state.Value = new Stack<int>([1, 2])).Value);

    [Fact]
    public void A_map_may_have_objects_as_keys()
    {
        var copy = Copy<Passed<Dictionary<Cell, int>>>(state => state.Value = new(new Dictionary<Cell, int> { [new Cell(1, 2)] = 3 }));

        Assert.Equal(3, copy.Value!.Inner[new Cell(1, 2)]);
    }

    public sealed record Cell(int Row, int Column);

    public sealed class Passed<T>
    {
        [JsonConverter(typeof(PassingConverters))]
        public Envelope<T>? Value { get; set; }
    }

    public sealed record Envelope<T>(T Inner);

    public sealed class PassingConverters : JsonConverterFactory
    {
        public override bool CanConvert(Type typeToConvert) => true;

        public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
            (JsonConverter)Activator.CreateInstance(typeof(PassingConverter<>).MakeGenericType(typeToConvert.GenericTypeArguments))!;
    }

    public sealed class PassingConverter<T> : JsonConverter<Envelope<T>>
    {
        public override Envelope<T> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonSerializer.Deserialize<T>(ref reader, options)!);

        public override void Write(Utf8JsonWriter writer, Envelope<T> value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Inner, options);
    }

    public sealed class Turned
    {
        [JsonConverter(typeof(TurningConverter))]
        public Stack<int> Value { get; set; } = [];
    }

    public sealed class TurningConverter : JsonConverter<Stack<int>>
    {
        public override Stack<int> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonSerializer.Deserialize<Stack<int>>(ref reader, options)!);

        public override void Write(Utf8JsonWriter writer, Stack<int> value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, options);
    }
}
