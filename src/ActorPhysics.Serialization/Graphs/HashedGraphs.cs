using System.Text.Json;
using ActorPhysics.Serialization.Stored;

namespace ActorPhysics.Serialization.Graphs;

/// <summary>A dictionary with the default comparer. A kept one has no free slots, so a copy goes on in the order that a loaded one would.</summary>
internal sealed class DictionaryGraph<TKey, TValue>(ScalarGraph<TKey> keys, Graph<TValue> values) : Graph<Dictionary<TKey, TValue>?>
    where TKey : notnull
{
    public override Dictionary<TKey, TValue>? Copy(Dictionary<TKey, TValue>? kept, GraphWalk walk)
    {
        if (kept is null)
        {
            return null;
        }

        Dictionary<TKey, TValue> copy = values.IsImmutable ? new(kept) : new(kept.Count);
        walk.Note(copy);
        if (!values.IsImmutable)
        {
            foreach ((TKey key, TValue value) in kept)
            {
                copy.Add(key, values.Copy(value, walk));
            }
        }

        return copy;
    }

    public override bool Keep(Dictionary<TKey, TValue>? working, ref Dictionary<TKey, TValue>? kept, GraphWalk walk)
    {
        Dictionary<TKey, TValue>? before = kept;
        if (working is null)
        {
            kept = null;
            return before is null;
        }

        walk.HasFailed |= working.GetType() != typeof(Dictionary<TKey, TValue>) || working.Comparer != EqualityComparer<TKey>.Default;
        if (!walk.TryEnter(working.Count))
        {
            return false;
        }

        walk.Note(working);
        Dictionary<TKey, TValue>? changed = before?.Count == working.Count ? null : new(working.Count);
        using Dictionary<TKey, TValue>.Enumerator former = (before ?? []).GetEnumerator();
        int place = 0;
        foreach ((TKey key, TValue current) in working)
        {
            bool hasFormer = former.MoveNext();
            TKey keptKey = former.Current.Key;
            bool isInPlace = keys.Keep(key, ref keptKey, walk) && hasFormer;
            walk.HasFailed |= key is StoredCollection.ComparerName;
            TValue value = isInPlace ? former.Current.Value : before is null ? default! : before.GetValueOrDefault(key)!;
            if (!(values.Keep(current, ref value, walk) && isInPlace))
            {
                changed ??= new(before!.Take(place));
            }

            changed?.Add(keptKey, value);
            place++;
        }

        walk.Leave();
        kept = changed ?? before;
        return changed is null;
    }

    public override Dictionary<TKey, TValue>? Read(ref Utf8JsonReader reader, GraphWalk walk)
    {
        Dictionary<TKey, TValue>? read = walk.Begins(ref reader, JsonTokenType.StartObject) ? [] : null;
        while (read is not null && walk.MoveToNext(ref reader))
        {
            if (reader.ValueTextEquals(StoredCollection.ComparerName))
            {
                walk.HasFailed = true;
                break;
            }

            TKey key = keys.ReadName(ref reader);
            reader.Read();
            read[key] = values.Read(ref reader, walk);
        }

        return read;
    }

    public override void Write(Utf8JsonWriter writer, Dictionary<TKey, TValue>? kept, GraphWalk walk)
    {
        if (kept is null)
        {
            writer.WriteNullValue();
            return;
        }

        writer.WriteStartObject();
        foreach ((TKey key, TValue value) in kept)
        {
            keys.WriteName(writer, key);
            values.Write(writer, value, walk);
        }

        writer.WriteEndObject();
    }
}

/// <summary>A set with the default comparer.</summary>
internal sealed class SetGraph<T>(ScalarGraph<T> items) : Graph<HashSet<T>?>
{
    public override HashSet<T>? Copy(HashSet<T>? kept, GraphWalk walk)
    {
        HashSet<T>? copy = kept is null ? null : [.. kept];
        if (copy is not null)
        {
            walk.Note(copy);
        }

        return copy;
    }

    public override bool Keep(HashSet<T>? working, ref HashSet<T>? kept, GraphWalk walk)
    {
        if (working is null)
        {
            bool wasNull = kept is null;
            kept = null;
            return wasNull;
        }

        walk.HasFailed |= working.GetType() != typeof(HashSet<T>) || working.Comparer != EqualityComparer<T>.Default;
        walk.Note(working);
        walk.Spend(working.Count);
        if (walk.HasFailed || kept?.SequenceEqual(working) == true)
        {
            return true;
        }

        kept = new HashSet<T>(working.Count);
        foreach (T item in working)
        {
            T copy = default!;
            items.Keep(item, ref copy, walk);
            kept.Add(copy);
        }

        return false;
    }

    public override HashSet<T>? Read(ref Utf8JsonReader reader, GraphWalk walk)
    {
        HashSet<T>? read = walk.Begins(ref reader, JsonTokenType.StartArray) ? [] : null;
        while (read is not null && walk.MoveToNext(ref reader))
        {
            read.Add(items.Read(ref reader, walk));
        }

        return read;
    }

    public override void Write(Utf8JsonWriter writer, HashSet<T>? kept, GraphWalk walk)
    {
        if (kept is null)
        {
            writer.WriteNullValue();
            return;
        }

        writer.WriteStartArray();
        foreach (T item in kept)
        {
            items.Write(writer, item, walk);
        }

        writer.WriteEndArray();
    }
}
