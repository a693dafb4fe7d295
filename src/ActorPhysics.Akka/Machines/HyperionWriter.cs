using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using ActorPhysics.Serialization.Json;
using Hyperion;
using Hyperion.SerializerFactories;
using Hyperion.ValueSerializers;

namespace ActorPhysics.Akka.Machines;

/// <summary>Writes Hyperion's own format, with the same bytes in every process.</summary>
internal sealed class HyperionWriter
{
    private readonly Serializer _sorting;

    /// <param name="create">Makes a serializer that asks these factories first.</param>
    public HyperionWriter(Serializer plain, Func<ValueSerializerFactory[], Serializer> create) => _sorting = create([new SortingFactory(plain)]);

    /// <param name="depth">How deeply the value is nested.</param>
    public byte[] Write(object value, int depth) => depth <= DeepStack.ShallowLevels ? Write(value) : DeepStack.Run(() => Write(value));

    private byte[] Write(object value)
    {
        using var output = new Output(new(ReferenceEqualityComparer.Instance));
        _sorting.Serialize(value, output);
        return output.ToArray();
    }

    /// <param name="orders">The collections that are sorted already. Without it each level of nested sets would double the work.</param>
    private sealed class Output(Dictionary<object, object?[]> orders) : MemoryStream
    {
        public Dictionary<object, object?[]> Orders => orders;

        public override void WriteByte(byte value)
        {
            // Exceptions and delegates hold values that were not inspected.
            RuntimeHelpers.EnsureSufficientExecutionStack();
            base.WriteByte(value);
        }

        public override void Write(byte[] buffer, int offset, int count)
        {
            RuntimeHelpers.EnsureSufficientExecutionStack();
            base.Write(buffer, offset, Length + count <= PayloadLimits.MaxBytes ? count : throw PayloadLimits.TooLarge());
        }
    }

    /// <summary>
    /// Takes the collections that enumerate by hashes which differ between processes. Those with numbers for keys keep the order that they always had,
    /// because logged transactions hold digests of their bytes.
    /// </summary>
    private sealed class SortingFactory(Serializer plain) : ValueSerializerFactory
    {
        private static readonly Type[] HashOrdered = [typeof(ImmutableHashSet<>), typeof(ImmutableDictionary<,>), typeof(ConcurrentDictionary<,>)];
        private static readonly Type[] StablyHashed = [typeof(Guid), typeof(decimal), typeof(DateTime), typeof(DateTimeOffset), typeof(TimeSpan)];

        public override bool CanSerialize(Serializer serializer, Type type) => type.IsConstructedGenericType && HashOrdered.Contains(type.GetGenericTypeDefinition())
            && type.GenericTypeArguments[0] is { IsPrimitive: false, IsEnum: false } key && !StablyHashed.Contains(key);

        public override bool CanDeserialize(Serializer serializer, Type type) => false;

        public override ValueSerializer BuildSerializer(Serializer serializer, Type type, ConcurrentDictionary<Type, ValueSerializer> typeMapping) =>
            typeMapping.GetOrAdd(type, new Sorted(plain.GetSerializerByType(type), isMap: type.GenericTypeArguments.Length == 2));
    }

    /// <summary>Writes the items in the order of their keys' bytes.</summary>
    private sealed class Sorted(ValueSerializer inner, bool isMap) : ValueSerializer
    {
        private static readonly Comparer<byte[]> ByBytes = Comparer<byte[]>.Create(static (x, y) => x.AsSpan().SequenceCompareTo(y));

        public override void WriteManifest(Stream stream, SerializerSession session) => inner.WriteManifest(stream, session);

        public override void WriteValue(Stream stream, object value, SerializerSession session)
        {
            Dictionary<object, object?[]> orders = ((Output)stream).Orders;
            if (!orders.TryGetValue(value, out object?[]? items))
            {
                orders[value] = items = [.. ((IEnumerable)value).Cast<object?>().OrderBy(KeyBytesOf, ByBytes)];
            }

            session.Serializer.GetSerializerByType(typeof(int)).WriteValue(stream, items.Length, session);
            foreach (object? item in items)
            {
                WriteItem(stream, item, session);
            }

            byte[] KeyBytesOf(object? item)
            {
                using var key = new Output(orders);
                WriteItem(key, isMap ? item!.GetType().GetProperty("Key")!.GetValue(item) : item, session.Serializer.GetSerializerSession());
                return key.ToArray();
            }
        }

        public override object ReadValue(Stream stream, DeserializerSession session) => throw new NotSupportedException();

        public override Type GetElementType() => inner.GetElementType();

        private static void WriteItem(Stream stream, object? item, SerializerSession session)
        {
            if (item is null)
            {
                stream.WriteByte(0);
                return;
            }

            ValueSerializer writer = session.Serializer.GetSerializerByType(item.GetType());
            writer.WriteManifest(stream, session);
            writer.WriteValue(stream, item, session);
        }
    }
}
