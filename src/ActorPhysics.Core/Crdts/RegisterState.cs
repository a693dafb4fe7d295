using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Crdts;

/// <summary>
/// Keeps the writes that no other write has seen. A multi-value register reads all of them, a last-writer register the latest, and a flag is set if any
/// sets it. A write replaces what it has seen whatever the clocks say, so a wrong clock can only affect concurrent writes.
/// </summary>
internal sealed class RegisterState(string type) : CrdtState(type)
{
    private Write[] _writes = [];

    public override Dot[] Writers => Array.ConvertAll(_writes, static write => write.Dot);

    public override bool IsLive => _writes.Length > 0;

    private bool IsFlag => Type == CrdtTypes.Flag;

    public override UpdateRefusal? Prepare(
        CrdtUpdate update, in UpdateContext context, CrdtWriter delta, ref byte[] result)
    {
        if (IsFlag ? update.Operation is not (CrdtOperation.Enable or CrdtOperation.Disable) : update.Operation != CrdtOperation.Assign)
        {
            return Unsupported(update);
        }

        // Staying above what is replaced keeps a write that had already lost from winning again.
        ulong time = IsFlag ? 0 : _writes.Aggregate(context.TimeMicroseconds, static (latest, write) => Math.Max(latest, write.Time + 1));
        delta.Bytes(!IsFlag ? update.Value.Span : update.Operation == CrdtOperation.Enable ? "1"u8 : default).Unsigned(time).Dots(Writers);
        return null;
    }

    public override void Apply(Dot dot, ref CrdtReader delta)
    {
        var write = new Write(dot, delta.Bytes().ToArray(), delta.Unsigned());
        Delete(delta.Dots());
        _writes = [.. _writes, write];
        Array.Sort(_writes, static (a, b) => a.Dot.CompareTo(b.Dot));
    }

    public override string Describe(ref CrdtReader delta) => !IsFlag ? $"assign {CrdtText.Excerpt(delta.Bytes())}" : delta.Bytes().IsEmpty ? "disable" : "enable";

    public override void Delete(Dot[] seen) => _writes = Array.FindAll(_writes, write => !seen.Covers(write.Dot));

    public override void Merge(CrdtState other, MergeClocks clocks)
    {
        Write[] all = [.. _writes, .. ((RegisterState)other)._writes];
        _writes = Array.ConvertAll(clocks.Join(Writers, other.Writers), dot => Array.Find(all, write => write.Dot == dot));
    }

    public override CrdtValue Read(CrdtQuery query, ref int budgetBytes)
    {
        if (IsFlag)
        {
            return new CrdtValue(Type) { Number = Array.Exists(_writes, static write => write.Value.Length > 0) ? 1 : 0 };
        }

        List<ReadOnlyMemory<byte>> values = [];
        foreach (Write write in _writes.OrderByDescending(static write => (write.Time, write.Dot)).Take(Type == CrdtTypes.Register ? 1 : _writes.Length))
        {
            if (!values.Exists(value => value.Span.SequenceEqual(write.Value)))
            {
                values.Add(write.Value);
                budgetBytes -= write.Value.Length;
            }
        }

        return new CrdtValue(Type) { Values = values };
    }

    public override void Capture(CrdtWriter output) => output.List(_writes, static (writer, write) => writer.Dot(write.Dot).Bytes(write.Value).Unsigned(write.Time));

    public override void Restore(ref CrdtReader input) => _writes = input.List(static (ref reader) => new Write(reader.Dot(), reader.Bytes().ToArray(), reader.Unsigned()));

    private readonly record struct Write(Dot Dot, byte[] Value, ulong Time);
}
