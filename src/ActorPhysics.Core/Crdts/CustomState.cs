using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Crdts;

/// <summary>
/// A value of an application's type. A join cannot be undone, so combined parts take the earliest of their dots and are deleted together.
/// Deltas are kept as bytes until their join has been encoded and read back. If the type is not registered or its code throws, replication and
/// checkpoints go on with those bytes, and only requests for this value are refused.
/// </summary>
internal sealed class CustomState(string name, CustomCrdt? type) : AccumulatorState<CustomState.Deltas>(name)
{
    /// <summary>The join of the parts' states; null when it must be computed again.</summary>
    private object? _joined;

    /// <summary>What <see cref="Problem"/> encoded, for the read that follows it.</summary>
    private byte[]? _answer;

    public override string? Problem => Attempt(crdt => _answer = crdt.Encode(Joined(crdt)));

    public override UpdateRefusal? Prepare(
        CrdtUpdate update, in UpdateContext context, CrdtWriter delta, ref byte[] result)
    {
        Dot dot = context.Dot;
        (List<Part> stable, Part? last) = PartsToCombine(context);
        string? refusal = null;
        return update.Operation != CrdtOperation.Custom ? Unsupported(update) : Attempt(crdt =>
        {
            if (crdt.Prepare(Joined(crdt), update.Value.Span, dot, out refusal) is { } change)
            {
                // A delta that cannot be decoded, merged and captured must not reach the other replicas.
                byte[] bytes = crdt.Encode(change);
                object received = crdt.Decode(bytes);
                _ = crdt.Join(Joined(crdt), received);
                _ = crdt.Encode(crdt.Join(crdt.Bottom, received));
                delta.Bytes(bytes).Unsigned(last?.Dot.Sequence ?? 0).List(stable, static (writer, part) => writer.Unsigned(part.Dot.Sequence));
            }
        }) ?? refusal;
    }

    public override void Apply(Dot dot, ref CrdtReader delta)
    {
        _answer = null;
        byte[] bytes = delta.Bytes().ToArray();
        Append(delta.Unsigned() is var last and > 0 ? Find(dot with { Sequence = last }) : Add(dot, new Deltas()), [bytes]);
        Part?[] stable = delta.List((ref reader) => Find(dot with { Sequence = reader.Unsigned() }));
        foreach (Part part in stable.Skip(1).OfType<Part>())
        {
            Parts.Remove(part);
            Append(stable[0], Encode(part.Value));
        }
    }

    public override string Describe(ref CrdtReader delta) => CrdtText.Excerpt(delta.Bytes());

    public override void Delete(Dot[] seen)
    {
        base.Delete(seen);
        (_joined, _answer) = (null, null);
    }

    public override void Merge(CrdtState other, MergeClocks clocks)
    {
        base.Merge(other, clocks);
        (_joined, _answer) = (null, null);
    }

    public override CrdtValue Read(CrdtQuery query, ref int budgetBytes)
    {
        List<ReadOnlyMemory<byte>> values = [];
        _ = Attempt(crdt => values.Add(_answer ?? crdt.Encode(Joined(crdt))));
        _answer = null;
        budgetBytes -= values.Sum(value => value.Length);
        return new CrdtValue(Type) { Values = values };
    }

    public override void Capture(CrdtWriter output) =>
        output.List(Parts, (writer, part) => writer.Dot(part.Dot).List(Encode(part.Value), static (each, bytes) => each.Bytes(bytes)));

    public override void Restore(ref CrdtReader input) => Parts =
        [.. input.List(static (ref reader) => new Part(reader.Dot(), new Deltas { Pending = new(reader.List(static (ref each) => each.Bytes().ToArray())) }))];

    private byte[][] Encode(Deltas deltas)
    {
        if (deltas.HasChanged)
        {
            _ = Attempt(crdt =>
            {
                byte[] whole = crdt.Encode(deltas.State!);
                _ = crdt.Decode(whole);
                (deltas.Folded, deltas.HasChanged) = ([whole], false);
            });
        }

        return [.. deltas.Folded, .. deltas.Pending];
    }

    /// <param name="part">Null if a concurrent delete has removed it.</param>
    private void Append(Part? part, byte[][] deltas)
    {
        if (part is null)
        {
            _joined = null;
            return;
        }

        // A failure leaves the deltas pending, and the next request for the value reports it.
        Array.ForEach(deltas, part.Value.Pending.Enqueue);
        _ = Attempt(crdt => Fold(crdt, part.Value));
    }

    private object Joined(CustomCrdt crdt)
    {
        Parts.ForEach(part => Fold(crdt, part.Value));
        return _joined ??= Parts.Aggregate(crdt.Bottom, (state, part) => crdt.Join(state, part.Value.State!));
    }

    private void Fold(CustomCrdt crdt, Deltas part)
    {
        while (part.Pending.TryPeek(out byte[]? bytes))
        {
            object delta = crdt.Decode(bytes);
            (part.State, _joined) = (crdt.Join(part.State ?? crdt.Bottom, delta), _joined is null ? null : crdt.Join(_joined, delta));
            part.Folded.Add(part.Pending.Dequeue());
            part.HasChanged = true;
        }
    }

    private string? Attempt(Action<CustomCrdt> action)
    {
        if (type is null)
        {
            return $"Unknown type '{Type}': it is not registered on this node.";
        }

        try
        {
            action(type);
            return null;
        }
        catch (Exception fault)
        {
            // No other replica relies on this failure, so even a lack of memory concerns only this value.
            return $"The type {Type} threw {fault.GetType().Name}: {fault.Message}";
        }
    }

    internal sealed class Deltas
    {
        public object? State { get; set; }

        /// <summary>Invariant: their join is <see cref="State"/>.</summary>
        public List<byte[]> Folded { get; set; } = [];

        /// <summary>Whether <see cref="State"/> has changed since it was last encoded.</summary>
        public bool HasChanged { get; set; }

        public Queue<byte[]> Pending { get; init; } = new();
    }
}
