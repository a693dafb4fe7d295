using System.Buffers;
using System.Text;
using System.Text.Unicode;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Crdts;

/// <summary>Writes updates, deltas and states: varints, zigzag for signed numbers, and a length before each text and list.</summary>
internal sealed class CrdtWriter(IBufferWriter<byte> output)
{
    private const int MaxVarintBytes = 19;

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public CrdtWriter()
        : this(new ArrayBufferWriter<byte>(96))
    {
    }

    /// <summary>Only for a writer that owns its buffer.</summary>
    public byte[] ToArray() => ((ArrayBufferWriter<byte>)output).WrittenSpan.ToArray();

    public CrdtWriter Unsigned(UInt128 value)
    {
        Span<byte> bytes = output.GetSpan(MaxVarintBytes);
        int length = 0;
        for (; value >= 0x80; value >>= 7)
        {
            bytes[length++] = (byte)(value | 0x80);
        }

        bytes[length] = (byte)value;
        output.Advance(length + 1);
        return this;
    }

    public CrdtWriter Signed(Int128 value) => Unsigned((UInt128)((value << 1) ^ (value >> 127)));

    public CrdtWriter Count(int count) => Unsigned((uint)count);

    public CrdtWriter Flag(bool value) => Count(value ? 1 : 0);

    public CrdtWriter Bytes(ReadOnlySpan<byte> bytes)
    {
        Count(bytes.Length);
        output.Write(bytes);
        return this;
    }

    public CrdtWriter Text(string text)
    {
        int length = StrictUtf8.GetByteCount(text);
        Count(length);
        output.Advance(StrictUtf8.GetBytes(text, output.GetSpan(length)));
        return this;
    }

    public CrdtWriter Texts(IReadOnlyCollection<string> texts) => List(texts, static (writer, text) => writer.Text(text));

    public CrdtWriter Type(string type) => Array.IndexOf(CrdtTypes.Numbered, type) is var number and >= 0 ? Count(number + 1) : Count(0).Text(type);

    public CrdtWriter Dot(Dot dot) => Unsigned(dot.Origin).Unsigned(dot.Sequence);

    public CrdtWriter Dots(Dot[] dots) => List(dots, static (writer, dot) => writer.Dot(dot));

    public CrdtWriter List<T>(IReadOnlyCollection<T> items, Action<CrdtWriter, T> write)
    {
        Count(items.Count);
        foreach (T item in items)
        {
            write(this, item);
        }

        return this;
    }
}

/// <summary>Reads what <see cref="CrdtWriter"/> wrote, and throws <see cref="FormatException"/> on anything else.</summary>
internal ref struct CrdtReader(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _rest = bytes;
    private int _depth;

    public delegate T ItemReader<out T>(ref CrdtReader reader);

    public readonly bool IsAtEnd => _rest.IsEmpty;

    public ulong Unsigned() => (ulong)Varint(ulong.MaxValue);

    public long NonNegative() => (long)Varint(long.MaxValue);

    public Int128 Signed() => Unzigzag(Varint(UInt128.MaxValue));

    public long Int64() => (long)Unzigzag(Varint(ulong.MaxValue));

    public int UpTo(int max) => (int)Varint((uint)max);

    public bool Flag() => UpTo(1) == 1;

    /// <summary>Each item takes at least a byte, so a false count cannot cause a huge allocation.</summary>
    public int Count() => UpTo(int.MaxValue) is var count && count <= _rest.Length ? count : throw new FormatException("A length exceeds the data.");

    public ReadOnlySpan<byte> Bytes()
    {
        int length = Count();
        ReadOnlySpan<byte> value = _rest[..length];
        _rest = _rest[length..];
        return value;
    }

    public string Text()
    {
        ReadOnlySpan<byte> text = Bytes();
        return Utf8.IsValid(text) ? Encoding.UTF8.GetString(text) : throw new FormatException("A text is not UTF-8.");
    }

    public string[] Texts() => List(static (ref reader) => reader.Text());

    public string Type() => UpTo(CrdtTypes.Numbered.Length) is var number and > 0 ? CrdtTypes.Numbered[number - 1] : Text();

    public Dot Dot() => new(Unsigned(), Unsigned());

    public Dot[] Dots() => List(static (ref reader) => reader.Dot());

    public T[] List<T>(ItemReader<T> read)
    {
        if (++_depth > 4 * CrdtLimits.MaxDepth)
        {
            throw new FormatException("The data is nested too deeply.");
        }

        T[] items = Count() is var count and > 0 ? new T[count] : [];
        for (int i = 0; i < items.Length; i++)
        {
            items[i] = read(ref this);
        }

        _depth--;
        return items;
    }

    public readonly void End()
    {
        if (!IsAtEnd)
        {
            throw new FormatException("Bytes follow the end of the data.");
        }
    }

    private static Int128 Unzigzag(UInt128 value) => (Int128)(value >> 1) ^ -(Int128)(value & 1);

    private UInt128 Varint(UInt128 max)
    {
        UInt128 value = 0;
        for (int i = 0; i < _rest.Length && 7 * i < 128; i++)
        {
            value |= (UInt128)(uint)(_rest[i] & 0x7f) << (7 * i);
            if (_rest[i] < 0x80)
            {
                _rest = _rest[(i + 1)..];
                return value <= max ? value : throw new FormatException("A number is out of range.");
            }
        }

        throw new FormatException("The data ends within a number.");
    }
}
