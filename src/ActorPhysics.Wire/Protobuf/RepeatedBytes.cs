namespace ActorPhysics.Wire.Protobuf;

/// <summary>Enumerates a repeated bytes or message field of a message that is known to be well-formed.</summary>
internal ref struct RepeatedBytes(ReadOnlySpan<byte> message, int field)
{
    private ProtoReader _reader = new(message);

    public ReadOnlySpan<byte> Current { get; private set; }

    public readonly RepeatedBytes GetEnumerator() => this;

    public bool MoveNext()
    {
        while (_reader.Next(out int next))
        {
            if (next == field)
            {
                Current = _reader.Bytes();
                return true;
            }

            _reader.Skip();
        }

        return false;
    }
}
