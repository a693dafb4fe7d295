using System.Buffers;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Replicas.Tests.StateMachines;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using FsCheck;
using FsCheck.Fluent;

namespace ActorPhysics.Replicas.Tests.Serialization;

internal sealed record Holder<T>(T Content);

/// <summary>The ways in which a value travels.</summary>
internal static class Trips
{
    private static readonly string[] Pieces = ["a", "A", "b", "B", "_", "\u00eb", "e\u0308", "\ud800", "\udc00", "\ufffd", "\0", "\"", "$comparer", "#"];

    public static Gen<string> Texts { get; } = Gen.Choose(0, 3).SelectMany(length => Gen.Elements(Pieces).ArrayOf(length)).Select(parts => string.Concat(parts));

    public static Gen<T> Any<T>() => ArbMap.Default.GeneratorFor<T>();

    public static void ForAll<T>(Gen<T> values, Action<T> check) =>
        Prop.ForAll(values.ToArbitrary(), check).Check(Properties.Seeded.WithMaxTest(40).WithEndSize(12).WithQuietOnSuccess(true));

    /// <summary>Sends the value as a command, a result and a state, alone and as a member. What is observed of each copy must equal what is of the original.</summary>
    public static void Alike<T>(T value, Func<T, object?> observe)
    {
        T[] copies = [AsCommand(value), Through(new Holder<T>(value), Codecs<Holder<T>>().Result).Content, AsState(value), AsMutableState(new Holder<T>(value)).Content];
        object? expected = observe(value);
        Assert.All(copies, copy => Assert.Equal(expected, observe(copy)));
    }

    public static void Equal<T>(T value) => Alike(value, each => each);

    public static StateMachineCodecs<T, T, int, int> Codecs<T>() => StateMachineCodecs<T, T, int, int>.Json;

    public static T AsCommand<T>(T value) => Through(value, Codecs<T>().Command);

    public static T AsState<T>(T value) => StateCapture.ReadJson<T>(new MemoryStream(MachineDriver.BytesOf(StateCapture.Json(value))));

    public static T AsMutableState<T>(T value) => StateCapture.ReadJson<T>(new MemoryStream(MachineDriver.BytesOf(StateCapture.JsonNow(value))));

    public static T Through<T>(T value, ICommandCodec<T> codec) => Decode(Encode(value, codec), codec);

    public static string Encode<T>(T value, ICommandCodec<T>? codec = null)
    {
        var bytes = new ArrayBufferWriter<byte>();
        (codec ?? Codecs<T>().Command).Encode(value, bytes);
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    public static T Decode<T>(string json, ICommandCodec<T>? codec = null)
    {
        Assert.True((codec ?? Codecs<T>().Command).TryDecode(Encoding.UTF8.GetBytes(json), out T? value, out string? refusal), refusal);
        return value;
    }
}
