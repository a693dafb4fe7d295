using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Crdts;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Simulation.Causal.Values;

/// <summary>An application's own type: a set of bits, as a decimal number.</summary>
internal sealed class Marks() : Crdt<long, long>(TypeName, new Codec(), new Codec())
{
    public const string TypeName = "marks";

    public override long Empty => 0;

    public override long Delta(long state, long update, Dot dot) => update;

    public override long Merge(long state, long other) => state | other;

    private sealed class Codec : ICommandCodec<long>
    {
        public void Encode(long value, IBufferWriter<byte> output) => output.Write(Encoding.UTF8.GetBytes(value.ToString(CultureInfo.InvariantCulture)));

        public bool TryDecode(ReadOnlySpan<byte> encoded, out long value, [NotNullWhen(false)] out string? refusal)
        {
            refusal = long.TryParse(encoded, CultureInfo.InvariantCulture, out value) ? null : "This is not a number.";
            return refusal is null;
        }
    }
}
