using System.Buffers;
using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Text;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Akka.Machines;

/// <summary>Visits all that Hyperion would write of a value, without recursion.</summary>
internal sealed class HyperionGraph
{
    private readonly HashSet<ulong> _layouts = [];
    private readonly HashSet<Enum> _enums = [];

    // Hashes of what Hyperion does not write, by its description. A constructor may bring it back.
    private readonly Dictionary<string, int> _unwritten = new(StringComparer.Ordinal);
    private string? _loss;

    /// <exception cref="NotSupportedException">The value has a cycle, or is too deep or too large.</exception>
    public HyperionGraph(object root, int maxDepth)
    {
        HashSet<object> onPath = new(ReferenceEqualityComparer.Instance);
        Stack<(object Owner, IEnumerator<object?> Parts)> path = new();
        long bytes = 0;
        Enter(root);
        while (path.TryPeek(out (object Owner, IEnumerator<object?> Parts) top))
        {
            if (top.Parts.MoveNext())
            {
                Enter(top.Parts.Current);
            }
            else
            {
                onPath.Remove(path.Pop().Owner);
                top.Parts.Dispose();
            }
        }

        void Enter(object? value)
        {
            if ((bytes += PayloadLimits.BytesPerValue + ((value as string)?.Length ?? 0)) > PayloadLimits.MaxBytes)
            {
                throw PayloadLimits.TooLarge();
            }

            if (value is null || Visit(value) is not { } parts)
            {
                return;
            }

            if (!onPath.Add(value))
            {
                throw new NotSupportedException($"{value.GetType().Name} is part of a cycle. Refer to the object by its key.");
            }

            path.Push((value, parts.GetEnumerator()));
            Depth = path.Count <= maxDepth
                ? Math.Max(Depth, path.Count)
                : throw new NotSupportedException($"{root.GetType().Name} is nested more than {maxDepth} levels deep. Keep the nodes in a list and refer to them by index.");
        }
    }

    public int Depth { get; private set; }

    /// <summary>A hash of the names that give the value's bytes their meaning: those of its types, their fields, and its enum values.</summary>
    public ulong Layout => _layouts.Union(_enums.Select(static each => NameHash.Of($"{each.GetType().Name}.{each}"))).Aggregate(0UL, static (all, each) => all ^ each);

    /// <summary>What the value's decoded copy lacks; null if nothing.</summary>
    public string? LossIn(object copy)
    {
        if (_loss is not null || _unwritten.Count == 0)
        {
            return _loss;
        }

        Dictionary<string, int> restored = new HyperionGraph(copy, int.MaxValue)._unwritten;
        return _unwritten.FirstOrDefault(each => restored.GetValueOrDefault(each.Key) != each.Value).Key;
    }

    private static bool HasLoneSurrogate(ReadOnlySpan<char> text)
    {
        while (text.IndexOfAnyInRange('\uD800', '\uDFFF') is var start and >= 0)
        {
            if (Rune.DecodeFromUtf16(text[start..], out _, out int length) != OperationStatus.Done)
            {
                return true;
            }

            text = text[(start + length)..];
        }

        return false;
    }

    /// <summary>Returns the value's parts; null if it has none.</summary>
    private IEnumerable<object?>? Visit(object value)
    {
        Type type = value.GetType();
        var shape = HyperionShape.Of(type);
        _ = value is Enum named ? _enums.Add(named) : _layouts.Add(shape.Layout);
        if (value is string text && HasLoneSurrogate(text))
        {
            _loss ??= "a string with half of a surrogate pair";
        }

        if (!shape.HasItems)
        {
            return shape.Fields.Length == 0 ? null : shape.Fields.Select(field => field.GetValue(value));
        }

        if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ConcurrentStack<>) && value is ICollection { Count: > 1 })
        {
            _loss ??= $"the order of a {type.Name}";
        }

        if (shape.CustomComparerOf(value) is { } comparer)
        {
            Note($"the comparer of a {type.Name}", comparer.GetType());
        }

        foreach (FieldInfo field in shape.UnwrittenFields)
        {
            object? held = field.GetValue(value);
            Note($"the field {field.Name} of the collection {type.Name}", held switch { ValueType or string => held, ICollection items => items.Count, _ => held?.GetType() });
        }

        return ((IEnumerable)value).Cast<object?>();
    }

    private void Note(string what, object? held) => _unwritten[what] = unchecked(_unwritten.GetValueOrDefault(what) + HashCode.Combine(held));
}
