using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>
/// Says under which indexes and migration steps an entity's state was written. It is white space, so a build that does not know stamps drops it
/// with its next change, as it must. See docs/design/stored-form.md.
/// <code>
/// state := [LF] json CR (SPACE | TAB for each bit of the stamp, highest first) CR [trailer]
/// </code>
/// </summary>
public static class StateStamp
{
    /// <summary>The index by which a shard finds the states with one stamp. No member has this name.</summary>
    public const string IndexName = "\u0001stamp";

    private const int MaxBytes = 512;
    private const byte Delimiter = (byte)'\r';

    /// <summary>Empty if the state has none.</summary>
    public static byte[] Of(ReadOnlySpan<byte> state)
    {
        ReadOnlySpan<byte> bits = BitsOf(state);
        byte[] stamp = new byte[bits.Length / 8];
        for (int i = 0; i < bits.Length; i++)
        {
            stamp[i / 8] = (byte)((stamp[i / 8] << 1) | (bits[i] == '\t' ? 1 : 0));
        }

        return stamp;
    }

    /// <param name="hasSteps">Whether the state's type has migration steps.</param>
    public static byte[] Add(ReadOnlySpan<byte> state, ReadOnlySpan<byte> stamp, bool hasSteps)
    {
        // Release 0.3.0 would misread a migrated state, so it gets the form that this release refuses.
        bool isMigrated = hasSteps && MigrationSteps.MayBeIn(state);
        JsonTrailer trailer = isMigrated ? JsonTrailer.Of(state) with { Form = JsonForm.Refused } : JsonTrailer.Of(state);
        byte[] bits = new byte[8 * stamp.Length];
        for (int i = 0; i < bits.Length; i++)
        {
            bits[i] = (byte)((stamp[i / 8] & (0x80 >> (i % 8))) == 0 ? ' ' : '\t');
        }

        // With more than three parts, the compiler would collect the state in a list that grows.
        ReadOnlySpan<byte> head = isMigrated ? "\n"u8 : [];
        byte[] tail = [Delimiter, .. bits, Delimiter, .. trailer.ToBytes()];
        return [.. head, .. WithoutTrailer(state), .. tail];
    }

    /// <summary>Undoes <see cref="Add"/>.</summary>
    public static ReadOnlySpan<byte> Remove(ReadOnlySpan<byte> state)
    {
        int bits = BitsOf(state).Length;
        if (bits == 0)
        {
            return state;
        }

        JsonTrailer trailer = JsonTrailer.Of(state);
        trailer = trailer.Form == JsonForm.Refused ? trailer with { Form = JsonForm.Fields } : trailer;
        ReadOnlySpan<byte> json = WithoutTrailer(state)[..^(bits + 2)].TrimStart((byte)'\n');
        return trailer.Form == JsonForm.Plain ? json : (byte[])[.. json, .. trailer.ToBytes()];
    }

    private static ReadOnlySpan<byte> WithoutTrailer(ReadOnlySpan<byte> state) =>
        JsonTrailer.Of(state).Form == JsonForm.Plain ? state : state[..^JsonTrailer.LengthBytes];

    private static ReadOnlySpan<byte> BitsOf(ReadOnlySpan<byte> state)
    {
        if (WithoutTrailer(state) is not [.. var before, Delimiter])
        {
            return [];
        }

        int start = before.LastIndexOfAnyExcept(" \t"u8) + 1;
        ReadOnlySpan<byte> bits = before[start..];
        return start > 0 && before[start - 1] == Delimiter && bits.Length % 8 == 0 && bits.Length <= 8 * MaxBytes ? bits : [];
    }
}
