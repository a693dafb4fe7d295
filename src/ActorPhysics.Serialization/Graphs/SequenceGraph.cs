using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace ActorPhysics.Serialization.Graphs;

/// <summary>A collection whose items lie side by side.</summary>
internal abstract class SequenceGraph<TSequence, TItem>(Graph<TItem> items) : Graph<TSequence>
{
    public override TSequence Copy(TSequence kept, GraphWalk walk)
    {
        if (kept is null)
        {
            return kept;
        }

        TSequence copy = Create(ItemsOf(kept).Length);
        Note(copy, walk);
        Span<TItem> copies = ItemsOf(copy);
        ItemsOf(kept).CopyTo(copies);
        for (int i = 0; i < copies.Length && !items.IsImmutable; i++)
        {
            copies[i] = items.Copy(copies[i], walk);
        }

        return copy;
    }

    public override bool Keep(TSequence working, ref TSequence kept, GraphWalk walk)
    {
        if (working is null)
        {
            bool wasNull = kept is null;
            kept = working;
            return wasNull;
        }

        walk.HasFailed |= !IsOrdinary(working);
        if (walk.HasFailed || !walk.TryEnter(ItemsOf(working).Length))
        {
            return false;
        }

        Note(working, walk);
        Span<TItem> current = ItemsOf(working);
        Span<TItem> before = kept is null ? [] : ItemsOf(kept);
        bool isNew = kept is null || (typeof(TSequence).IsValueType && !IsOrdinary(kept)) || current.Length != before.Length;
        kept = isNew ? Create(current.Length) : kept;
        Span<TItem> after = ItemsOf(kept);
        for (int i = 0; i < current.Length; i++)
        {
            TItem item = i < before.Length ? before[i] : default!;
            if (!items.Keep(current[i], ref item, walk) && !isNew)
            {
                isNew = true;
                kept = Create(current.Length);
                after = ItemsOf(kept);
                before[..i].CopyTo(after);
            }

            if (isNew)
            {
                after[i] = item;
            }
        }

        walk.Leave();
        return !isNew;
    }

    public override TSequence Read(ref Utf8JsonReader reader, GraphWalk walk)
    {
        if (!walk.Begins(ref reader, JsonTokenType.StartArray))
        {
            return default!;
        }

        List<TItem> read = [];
        while (walk.MoveToNext(ref reader))
        {
            read.Add(items.Read(ref reader, walk));
        }

        TSequence sequence = Create(read.Count);
        read.CopyTo(ItemsOf(sequence));
        return sequence;
    }

    public override void Write(Utf8JsonWriter writer, TSequence kept, GraphWalk walk)
    {
        if (kept is null)
        {
            writer.WriteNullValue();
            return;
        }

        writer.WriteStartArray();
        foreach (TItem item in ItemsOf(kept))
        {
            items.Write(writer, item, walk);
        }

        writer.WriteEndArray();
    }

    protected abstract TSequence Create(int length);

    protected abstract Span<TItem> ItemsOf(TSequence sequence);

    /// <summary>A subclass may hold more than its items.</summary>
    protected virtual bool IsOrdinary(TSequence sequence) => sequence!.GetType() == typeof(TSequence);

    protected abstract void Note(TSequence sequence, GraphWalk walk);
}

internal sealed class ListGraph<T>(Graph<T> items) : SequenceGraph<List<T>, T>(items)
{
    protected override List<T> Create(int length)
    {
        List<T> list = new(length);
        CollectionsMarshal.SetCount(list, length);
        return list;
    }

    protected override Span<T> ItemsOf(List<T> sequence) => CollectionsMarshal.AsSpan(sequence);

    protected override void Note(List<T> sequence, GraphWalk walk) => walk.Note(sequence);
}

internal sealed class ArrayGraph<T>(Graph<T> items) : SequenceGraph<T[], T>(items)
{
    protected override T[] Create(int length) => length == 0 ? [] : new T[length];

    protected override Span<T> ItemsOf(T[] sequence) => sequence;

    protected override void Note(T[] sequence, GraphWalk walk)
    {
        if (sequence.Length > 0)
        {
            walk.Note(sequence);
        }
    }
}

internal sealed class ImmutableArrayGraph<T>(Graph<T> items) : SequenceGraph<ImmutableArray<T>, T>(items)
{
    protected override ImmutableArray<T> Create(int length) => length == 0 ? [] : ImmutableCollectionsMarshal.AsImmutableArray(new T[length]);

    protected override Span<T> ItemsOf(ImmutableArray<T> sequence) => ImmutableCollectionsMarshal.AsArray(sequence);

    protected override bool IsOrdinary(ImmutableArray<T> sequence) =>
        ImmutableCollectionsMarshal.AsArray(sequence)?.GetType() == typeof(T[]);

    protected override void Note(ImmutableArray<T> sequence, GraphWalk walk)
    {
        // Nobody can tell that two members share it.
    }
}
