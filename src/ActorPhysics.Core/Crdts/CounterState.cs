using System.Globalization;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Crdts;

/// <summary>A counter. Combined parts take the latest of their dots, so a delete never removes an increment that it did not see.</summary>
internal sealed class CounterState(string type) : AccumulatorState<Int128>(type)
{
    public override UpdateRefusal? Prepare(
        CrdtUpdate update, in UpdateContext context, CrdtWriter delta, ref byte[] result)
    {
        if (update.Operation != CrdtOperation.Increment)
        {
            return Unsupported(update);
        }

        if (update.Amount < 0 && Type == CrdtTypes.GrowOnlyCounter)
        {
            return "A grow-only counter cannot be decremented.";
        }

        Int128 after = Sum(Parts) + update.Amount;
        if (update.Amount > 0 ? after > long.MaxValue : after < long.MinValue)
        {
            return "The counter would overflow 64 bits.";
        }

        (List<Part> stable, Part? last) = PartsToCombine(context);
        delta.Signed(update.Amount).Unsigned(stable.Count > 0 ? stable[^1].Dot.Sequence : 0).Signed(Sum(stable)).Unsigned(last?.Dot.Sequence ?? 0).Signed(last?.Value ?? 0);
        return null;
    }

    public override void Apply(Dot dot, ref CrdtReader delta)
    {
        (long amount, ulong stable, Int128 stableSum, ulong last, Int128 lastSum) = (delta.Int64(), delta.Unsigned(), delta.Signed(), delta.Unsigned(), delta.Signed());
        Parts.RemoveAll(part => part.Dot.Origin == dot.Origin && (part.Dot.Sequence < stable || part.Dot.Sequence == last));
        Find(dot with { Sequence = stable })?.Value = stableSum;
        Add(dot, lastSum + amount);
    }

    public override string Describe(ref CrdtReader delta) => delta.Int64().ToString("+0;-0", CultureInfo.InvariantCulture);

    public override CrdtValue Read(CrdtQuery query, ref int budgetBytes) => new(Type) { Number = long.CreateSaturating(Sum(Parts)) };

    public override void Capture(CrdtWriter output) => output.List(Parts, static (writer, part) => writer.Dot(part.Dot).Signed(part.Value));

    public override void Restore(ref CrdtReader input) => Parts = [.. input.List(static (ref reader) => new Part(reader.Dot(), reader.Signed()))];

    private static Int128 Sum(List<Part> parts) => parts.Aggregate(Int128.Zero, static (sum, part) => sum + part.Value);
}
