using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Crdts;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Replicas.Tests.StateMachines;

/// <summary>A custom type that fails on one value leaves the store working, and loses no update.</summary>
public sealed class CustomCrdtFaultTests
{
    private static readonly Letters Sound = new(Fault.None);

    public enum Fault
    {
        None,
        EncodeThrows,
        DecodeRefuses,
        MergeReturnsNull,
        RefusesWithoutReason,
    }

    [Theory]
    [InlineData(Fault.EncodeThrows)]
    [InlineData(Fault.DecodeRefuses)]
    [InlineData(Fault.MergeReturnsNull)]
    public void A_merged_value_that_fails_is_kept_as_its_deltas(Fault fault)
    {
        CrdtStore writer = StoreOf(Sound), store = StoreOf(new Letters(fault));
        ulong sequence = 0;
        foreach (char letter in "abcdefghijklmnopqrstuvwxyz")
        {
            Deliver(Sound.Update("k", $"{letter}"));
        }

        writer.Trim(_ => sequence);
        Deliver(Sound.Update("k", "a"));
        Deliver(Sound.Update("other", "a"));
        var checkpoint = new ArrayBufferWriter<byte>();
        store.Capture(checkpoint);
        CrdtStore mended = StoreOf(Sound);
        mended.Merge(checkpoint.WrittenSpan);

        Assert.Equal("a", Read(store, "other"));
        Assert.StartsWith(fault == Fault.DecodeRefuses ? "abcdefghijklmnopqrstuvwxyz" : "The type letters threw", Read(store, "k"), StringComparison.Ordinal);
        Assert.Equal("abcdefghijklmnopqrstuvwxyz", Read(mended, "k"));

        void Deliver(CrdtUpdate update)
        {
            var dot = new Dot(1, ++sequence);
            Assert.True(writer.TryPrepare(update.Encode(), new UpdateContext(dot, 0, 1, 1), out byte[] delta, out _, out _));
            writer.Apply(dot, delta);
            store.Apply(dot, delta);
        }
    }

    [Fact]
    public void An_update_that_its_codec_refuses_without_a_reason_is_refused() => Assert.False(
        StoreOf(new Letters(Fault.RefusesWithoutReason)).TryPrepare(Sound.Update("k", "a").Encode(), new UpdateContext(new Dot(1, 1), 0, 1, 1), out _, out _, out _));

    private static CrdtStore StoreOf(Letters type) => new(new CrdtRegistry().Add(type));

    private static string Read(CrdtStore store, string key)
    {
        CrdtValue value = store.Read(new CrdtQuery(key), out string? refusal);
        return refusal ?? Sound.StateOf(value);
    }

    /// <summary>A set of letters, which fails from three on.</summary>
    private sealed class Letters(Fault fault) : Crdt<string, string>("letters", new Codec(fault), new Codec(fault))
    {
        public override string Empty => "";

        public override string Delta(string state, string update, Dot dot) => update;

        public override string Merge(string state, string other) =>
            string.Concat(state.Union(other).Order()) is var merged && (merged.Length < 3 || fault != Fault.MergeReturnsNull) ? merged : null!;
    }

    private sealed class Codec(Fault fault) : ICommandCodec<string>
    {
        public void Encode(string value, IBufferWriter<byte> output) =>
            output.Write(value.Length >= 3 && fault == Fault.EncodeThrows ? throw new FormatException("too long") : Encoding.UTF8.GetBytes(value));

        public bool TryDecode(ReadOnlySpan<byte> encoded, out string value, [NotNullWhen(false)] out string? refusal)
        {
            (value, refusal) = (Encoding.UTF8.GetString(encoded), fault == Fault.DecodeRefuses && encoded.Length >= 3 ? "too long" : null);
            return refusal is null && fault != Fault.RefusesWithoutReason;
        }
    }
}
