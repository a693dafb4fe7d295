using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.StateMachines.Transactions;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Nodes.Replicas.Locks;

/// <summary>A plain command or a transaction's part that waits for keys, or a part that holds them.</summary>
/// <param name="part"><c>default</c> for a plain command.</param>
internal sealed class LockRequest(CommandKind kind, TransactionPartId part, PartKeys keys, long arrival)
{
    /// <summary>Plain commands first, since they take no lock; then transactions by age, which is the same order in every group.</summary>
    public static Comparer<LockRequest> Order { get; } = Comparer<LockRequest>.Create(static (x, y) => (x.Part, x.Arrival).CompareTo((y.Part, y.Arrival)));

    public CommandKind Kind { get; } = kind;
    public TransactionPartId Part { get; } = part;
    public long Arrival { get; } = arrival;

    /// <summary>Empty for a plain command without a key, which may change any.</summary>
    public SpaceKey[] Keys { get; } = [.. keys.Written, .. keys.Read, .. keys.Entered.Except(keys.Read)];
    public SpaceKey[] UnsharedKeys => Array.FindAll(Keys, key => !Shares(key));
    public bool HasChecks { get; init; }

    /// <summary>The encoded command while it waits. Null when only its place is kept, for the client's retry.</summary>
    public byte[]? Command { get; set; }
    public RequestToken Token { get; set; }
    public MonotonicTime Deadline { get; set; }

    /// <summary>When its command last arrived or was forwarded.</summary>
    public MonotonicTime Since { get; set; }
    public bool HasWaited { get; set; }

    /// <summary>The younger holder that the client was last told about.</summary>
    public TransactionId ReportedHolder { get; set; }

    /// <summary>A retry has the same keys, but may no longer share them.</summary>
    public PartKeys Access { get; set; } = keys;

    /// <summary>Writers within a scope exclude only those who read it.</summary>
    public bool ConflictsWith(LockRequest other, SpaceKey key) => Enters(key) || other.Enters(key)
        ? (Enters(key) && other.Reads(key)) || (Reads(key) && other.Enters(key))
        : (Writes(key) || other.Writes(key)) && !(Shares(key) && other.Shares(key));

    public bool Enters(SpaceKey scope) => Access.Entered.Contains(scope);

    public bool Shares(SpaceKey key) => Access.AddOn(key) is not null;

    private bool Writes(SpaceKey key) => Access.Read.IsEmpty || Access.Written.AsSpan().BinarySearch(key) >= 0;

    private bool Reads(SpaceKey key) => Access.Read.Contains(key);
}
