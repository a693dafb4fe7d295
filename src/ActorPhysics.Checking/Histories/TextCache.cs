using System.Text;
using System.Text.Unicode;

namespace ActorPhysics.Checking.Histories;

/// <summary>
/// Turns bytes of UTF-8 into text, and the same bytes into the same string as long as the slot is not taken by others: a history has few
/// names, each a million times.
/// </summary>
internal sealed class TextCache
{
    private const int Slots = 1024;
    private const int MaxBytes = 32;

    private readonly (byte[] Utf8, string Text)[] _slots = new (byte[], string)[Slots];

    /// <summary>Refuses invalid UTF-8, because replacement characters would make different values equal.</summary>
    /// <exception cref="MalformedFormException">The bytes are not UTF-8.</exception>
    public static string Decode(ReadOnlySpan<byte> bytes) => Utf8.IsValid(bytes)
        ? Encoding.UTF8.GetString(bytes)
        : throw new MalformedFormException("a text is not UTF-8");

    public string Get(ReadOnlySpan<byte> utf8)
    {
        if (utf8.IsEmpty)
        {
            return "";
        }

        if (utf8.Length > MaxBytes)
        {
            return Decode(utf8);
        }

        uint hash = 0x811C_9DC5;
        foreach (byte b in utf8)
        {
            hash = (hash ^ b) * 0x0100_0193;
        }

        ref (byte[] Utf8, string Text) slot = ref _slots[(hash ^ (hash >> 16)) % Slots];
        if (slot.Utf8 is null || !utf8.SequenceEqual(slot.Utf8))
        {
            slot = (utf8.ToArray(), Decode(utf8));
        }

        return slot.Text;
    }
}
