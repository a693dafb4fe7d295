using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace ActorPhysics.Core.Coordinates;

/// <summary>
/// Names one external effect by where it came from: the entry, the command within it, and the effect among those of the command. It never changes, whatever
/// happens to the effect's key or group, so whoever carries the effect out knows it again. <c>default</c> is no effect's.
/// </summary>
/// <param name="Incarnation">Of the group that applied the entry, mixed with the group's random salt, so that no other cluster has it.</param>
/// <param name="Ordinal">The effect's place among those of its command, from 0.</param>
public readonly record struct EffectId(GroupIncarnation Incarnation, Coordinate Origin, EntryOrdinal Command, uint Ordinal) : IComparable<EffectId>
{
    private const int Parts = 7;

    public int CompareTo(EffectId other)
    {
        int order = Origin.CompareTo(other.Origin);
        order = order != 0 ? order : Command.CompareTo(other.Command);
        order = order != 0 ? order : Ordinal.CompareTo(other.Ordinal);
        return order != 0 ? order : Incarnation.Value.CompareTo(other.Incarnation.Value);
    }

    /// <summary>The text that travels as an idempotency key, for instance <c>7-00000000000000a1-1-5-1234-0-0</c>; <see cref="TryParse"/> reads it.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"{Origin.Group.Value}-{Incarnation}-{Origin.ConfigEpoch.Value}-{Origin.LeaderEpoch.Value}-{Origin.Index.Value}-{Command.Value}-{Ordinal}");

    /// <summary>Reads what <see cref="ToString"/> wrote; false for any other text.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, out EffectId id)
    {
        id = default;
        string[] parts = text?.Split('-', Parts + 1) ?? [];
        if (parts.Length != Parts || !ulong.TryParse(parts[1], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong incarnation))
        {
            return false;
        }

        Span<ulong> numbers = stackalloc ulong[Parts];
        for (int i = 0; i < Parts; i++)
        {
            if (i != 1 && !ulong.TryParse(parts[i], NumberStyles.None, CultureInfo.InvariantCulture, out numbers[i]))
            {
                return false;
            }
        }

        if (numbers[5] > uint.MaxValue || numbers[6] > uint.MaxValue)
        {
            return false;
        }

        var origin = new Coordinate(new GroupId(numbers[0]), new ConfigEpoch(numbers[2]), new LeaderEpoch(numbers[3]), new LogIndex(numbers[4]));
        id = new EffectId(new GroupIncarnation(incarnation), origin, new EntryOrdinal((uint)numbers[5]), (uint)numbers[6]);
        return string.Equals(id.ToString(), text, StringComparison.Ordinal);
    }
}
