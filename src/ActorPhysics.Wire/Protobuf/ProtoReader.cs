using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace ActorPhysics.Wire.Protobuf;

/// <summary>
/// Reads the Protocol Buffers wire format (protobuf.dev, "Encoding") from a span: no copy, no allocation, no exception. Fields are
/// visited with <see cref="Next"/>; for each the caller takes the value by its type, or skips it. Anything malformed, a value of another
/// wire type than asked for included, makes the reader <see cref="Failed"/> and ends the visit; values read after that are zero.
/// Groups are refused. Nested messages are visited by the caller's own code, so nesting is as deep as that code is.
/// </summary>
internal ref struct ProtoReader(ReadOnlySpan<byte> bytes)
{
    private const int TagTypeBits = 3;
    private const int LongestVarintBytes = 10;

    private readonly ReadOnlySpan<byte> _bytes = bytes;
    private int _position;
    private WireType _type;

    /// <summary>Whether the bytes turned out not to be a message. Look at it once <see cref="Next"/> has returned false.</summary>
    public bool Failed { get; private set; }

    /// <summary>Where in the bytes the next field or value starts.</summary>
    public readonly int Position => _position;

    /// <summary>Moves to the next field. After it exactly one value is taken, or <see cref="Skip"/> is called.</summary>
    /// <returns>False at the end of the bytes, or when they are malformed.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Next(out int field)
    {
        field = 0;
        if (_position >= _bytes.Length)
        {
            return false;
        }

        ulong tag = Varint();
        field = (int)(tag >> TagTypeBits);
        _type = (WireType)(tag & 7);
        if (tag > uint.MaxValue || field <= 0)
        {
            Fail();
        }

        return !Failed;
    }

    /// <summary>How often a field occurs from here on, so that an array of the right length can take its values. The reader stays where it is.</summary>
    public readonly int Count(int field)
    {
        ProtoReader ahead = this;
        int count = 0;
        while (ahead.Next(out int next))
        {
            count += next == field ? 1 : 0;
            ahead.Skip();
        }

        return count;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong UInt64() => Expect(WireType.Varint) ? Varint() : 0;

    /// <summary>A 32-bit value; a wider one makes the reader fail, where other readers would silently cut it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public uint UInt32()
    {
        ulong value = UInt64();
        if (value > uint.MaxValue)
        {
            Fail();
            return 0;
        }

        return (uint)value;
    }

    /// <summary>A count, size or duration that is used as an <see cref="int"/>; one beyond it makes the reader fail.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Int32()
    {
        ulong value = UInt64();
        if (value > int.MaxValue)
        {
            Fail();
            return 0;
        }

        return (int)value;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Bool() => UInt64() != 0;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong Fixed64()
    {
        if (!Expect(WireType.Fixed64))
        {
            return 0;
        }

        if (_bytes.Length - _position < sizeof(ulong))
        {
            Fail();
            return 0;
        }

        ulong value = BinaryPrimitives.ReadUInt64LittleEndian(_bytes[_position..]);
        _position += sizeof(ulong);
        return value;
    }

    /// <summary>A bytes, string or message field; the span lies in the bytes being read.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> Bytes()
    {
        if (!Expect(WireType.LengthDelimited))
        {
            return default;
        }

        ulong length = Varint();
        if (Failed || length > (ulong)(_bytes.Length - _position))
        {
            Fail();
            return default;
        }

        ReadOnlySpan<byte> value = _bytes.Slice(_position, (int)length);
        _position += (int)length;
        return value;
    }

    /// <summary>A reader of the nested message at this field; hand it to <see cref="Absorb"/> once it has been read.</summary>
    public ProtoReader Message() => new(Bytes());

    /// <summary>Makes this reader fail when the nested one has failed.</summary>
    public void Absorb(scoped in ProtoReader nested)
    {
        if (nested.Failed)
        {
            Fail();
        }
    }

    /// <summary>A string of at most <paramref name="maxBytes"/> bytes; a longer one, or one that is not UTF-8, makes the reader fail.</summary>
    public string String(int maxBytes)
    {
        ReadOnlySpan<byte> value = Bytes();
        if (value.Length > maxBytes || !System.Text.Unicode.Utf8.IsValid(value))
        {
            Fail();
            return string.Empty;
        }

        return System.Text.Encoding.UTF8.GetString(value);
    }

    /// <summary>Passes over a field that this version does not know.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Skip()
    {
        // On a copy: a reader whose address is taken cannot live in registers.
        ProtoReader copy = this;
        copy.SkipValue();
        (_position, Failed) = (copy._position, copy.Failed);
    }

    private void SkipValue()
    {
        switch (_type)
        {
            case WireType.Varint:
                Varint();
                break;
            case WireType.Fixed64:
                Fixed64();
                break;
            case WireType.LengthDelimited:
                Bytes();
                break;
            case WireType.Fixed32 when _bytes.Length - _position >= sizeof(uint):
                _position += sizeof(uint);
                break;
            default:
                Fail();
                break;
        }
    }

    /// <summary>Refuses the message for a reason that the wire format does not know, such as a value out of range.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Fail()
    {
        Failed = true;
        _position = _bytes.Length;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool Expect(WireType type)
    {
        if (_type != type)
        {
            Fail();
        }

        return !Failed;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ulong Varint()
    {
        int position = _position;
        if ((uint)position < (uint)_bytes.Length && _bytes[position] is < 0x80 and var only)
        {
            _position = position + 1;
            return only;
        }

        (ulong value, int length) = LongVarint(_bytes[position..]);
        _position = position + length;
        if (length == 0)
        {
            Fail();
        }

        return value;
    }

    /// <summary>The length is 0 if the bytes are no varint.</summary>
    private static (ulong Value, int Length) LongVarint(ReadOnlySpan<byte> rest)
    {
        ulong value = 0;
        int longest = Math.Min(rest.Length, LongestVarintBytes);
        for (int i = 0; i < longest; i++)
        {
            byte next = rest[i];
            value |= (ulong)(next & 0x7F) << (7 * i);
            if (next < 0x80)
            {
                if (i == LongestVarintBytes - 1 && next > 1)
                {
                    break;
                }

                return (value, i + 1);
            }
        }

        return default;
    }
}

/// <summary>How a field's value is laid out; the low three bits of its tag.</summary>
internal enum WireType
{
    Varint = 0,
    Fixed64 = 1,
    LengthDelimited = 2,
    Fixed32 = 5,
}
