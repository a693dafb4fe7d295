using System.Globalization;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Core.Transactions;

/// <summary>
/// Names a transaction for ever. Its start is its age, which decides who gives way to whom (wound-wait; Rosenkrantz, Stearns and Lewis, "System Level
/// Concurrency Control for Distributed Database Systems", 1978); the nonce, mostly random bits, tells apart those that began in one millisecond.
/// <c>default</c> is no transaction.
/// </summary>
/// <param name="Start">When it first began, by the clock of who began it. One that is tried again keeps it, so that it grows old and wins.</param>
/// <param name="Nonce">Drawn anew for each try.</param>
public readonly record struct TransactionId(LogTime Start, UInt128 Nonce) : IComparable<TransactionId>
{
    public bool IsNone => Nonce == UInt128.Zero;

    /// <summary>Whether this one is older than the other, and need not wait for it.</summary>
    public bool IsOlderThan(TransactionId other) => CompareTo(other) < 0;

    public int CompareTo(TransactionId other) => Start.CompareTo(other.Start) is var order && order != 0 ? order : Nonce.CompareTo(other.Nonce);

    public override int GetHashCode() => (int)(ulong)Nonce;

    public override string ToString() => IsNone ? "t-" : $"t{Start.UnixMilliseconds.ToString(CultureInfo.InvariantCulture)}-{Nonce.ToString("x32", CultureInfo.InvariantCulture)[..8]}";
}

/// <summary>Numbers the parts of a transaction. <c>default</c> (0) is the home, whose group holds the decision.</summary>
public readonly record struct PartNumber(uint Value) : IComparable<PartNumber>
{
    public static PartNumber Home => default;
    public bool IsHome => Value == 0;
    public int CompareTo(PartNumber other) => Value.CompareTo(other.Value);
    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}

/// <summary>What a transaction does in one group.</summary>
public readonly record struct TransactionPartId(TransactionId Transaction, PartNumber Part) : IComparable<TransactionPartId>
{
    public int CompareTo(TransactionPartId other) => Transaction.CompareTo(other.Transaction) is var order && order != 0 ? order : Part.CompareTo(other.Part);
    public override int GetHashCode() => (int)((ulong)Transaction.Nonce ^ Part.Value);
    public override string ToString() => $"{Transaction}.{Part}";
}

/// <summary>
/// Where a part is found: at whichever group owns the key. What is known of the part travels with that key when it changes its group.
/// </summary>
/// <param name="Space">The name of the key's space; empty for a group outside of any space.</param>
/// <param name="Group">The group that owned the key when the transaction began; the group itself outside of a space.</param>
/// <param name="Key">One of the keys of the part; empty for a machine whose state is not divided by keys.</param>
public sealed record PartAnchor(string Space, GroupId Group, SpaceKey Key)
{
    public override string ToString() => Space.Length == 0 ? $"{Group} {Key}" : $"{Space} {Key} ({Group})";
}
