using System.Buffers.Binary;
using System.Collections.Concurrent;
using Hyperion;
using Hyperion.SerializerFactories;
using Hyperion.ValueSerializers;

namespace ActorPhysics.Akka.Machines;

/// <summary>Reads untrusted bytes with Hyperion, within a bound on nesting and on the items that they claim to hold.</summary>
internal sealed class HyperionReader
{
    private readonly Serializer _guarded;

    /// <param name="create">Makes a serializer that asks these factories first.</param>
    public HyperionReader(Serializer plain, Func<ValueSerializerFactory[], Serializer> create) => _guarded = create([new GuardFactory(plain)]);

    /// <summary>Null if the bytes do not begin with a value.</summary>
    /// <param name="length">How many bytes the value took.</param>
    public object? Read(byte[] bytes, int maxDepth, out int length)
    {
        using var shallow = new Input(bytes, DeepStack.ShallowLevels);
        object? value = Read(shallow);
        length = (int)shallow.Position;
        if (shallow.IsTooDeep)
        {
            using var deep = new Input(bytes, maxDepth);
            value = DeepStack.Run(() => Read(deep));
            length = (int)deep.Position;
        }

        return value;
    }

    private object? Read(Input input)
    {
        try
        {
            object? value = _guarded.Deserialize(input);
            return input.HasFailed ? null : value;
        }
        catch (Exception)
        {
            // Hyperion throws whatever reading met, also OutOfMemoryException for a string that claims to be huge.
            return null;
        }
    }

    private sealed class Input(byte[] bytes, int maxDepth) : MemoryStream(bytes, 0, bytes.Length, writable: false, publiclyVisible: true)
    {
        private long _items;

        public int Depth { get; set; }

        public bool HasFailed { get; set; }

        public bool IsTooDeep { get; private set; }

        /// <summary>Hyperion would take the end of the stream for the byte 255.</summary>
        public override int ReadByte() => !HasFailed && base.ReadByte() is var next and >= 0 ? next : throw new EndOfStreamException();

        /// <summary>Hyperion allocates a collection before it reads the items. Each item takes a byte at least.</summary>
        public bool Admits(int rank)
        {
            IsTooDeep |= !HasFailed && Depth > maxDepth;
            long items = rank > 0 ? 1 : 0;
            for (int i = 0; i < rank; i++)
            {
                items = checked(items * BinaryPrimitives.ReadUInt32LittleEndian(GetBuffer().AsSpan((int)Position + (i * sizeof(int)))));
            }

            _items = checked(_items + items);
            return !HasFailed && !IsTooDeep && _items <= Length;
        }
    }

    private sealed class GuardFactory(Serializer plain) : ValueSerializerFactory
    {
        public override bool CanSerialize(Serializer serializer, Type type) => true;

        public override bool CanDeserialize(Serializer serializer, Type type) => true;

        public override ValueSerializer BuildSerializer(Serializer serializer, Type type, ConcurrentDictionary<Type, ValueSerializer> typeMapping) =>
            typeMapping.GetOrAdd(type, new Guard(plain.GetSerializerByType(type), type.IsArray ? type.GetArrayRank() : HyperionShape.Of(type).HasItems ? 1 : 0));
    }

    /// <summary>Hyperion finds the reader of every nested value through the session's serializer, so each passes through here.</summary>
    /// <param name="rank">How many counts of items the value begins with.</param>
    private sealed class Guard(ValueSerializer inner, int rank) : ValueSerializer
    {
        public override object? ReadValue(Stream stream, DeserializerSession session)
        {
            var input = (Input)stream;
            input.Depth++;
            object? value = null;
            try
            {
                value = input.Admits(rank) ? inner.ReadValue(stream, session) : throw new InvalidDataException();
            }
            catch (Exception)
            {
                // Hyperion wraps an exception at each level, inside its catch block. Passed on, it would overflow the stack on the way out.
                input.HasFailed = true;
            }

            input.Depth--;
            return value;
        }

        /// <summary>Only arrays of primitives ask, and primitives have no guard.</summary>
        public override Type GetElementType() => throw new InvalidDataException();

        public override void WriteManifest(Stream stream, SerializerSession session) => throw new NotSupportedException();

        public override void WriteValue(Stream stream, object value, SerializerSession session) => throw new NotSupportedException();
    }
}
