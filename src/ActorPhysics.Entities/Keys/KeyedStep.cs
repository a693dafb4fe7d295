using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Keys;

/// <summary>A call or a transaction in a <see cref="KeyScope"/>.</summary>
internal abstract class KeyedStep<T>
{
    /// <summary>Whether its last run has left a receipt in its slot, also if that run has thrown a refusal.</summary>
    public bool HasUsedSlot { get; protected set; }

    /// <summary>Whether it counts for the places of later steps.</summary>
    public virtual bool TakesPlace => true;

    /// <summary>Runs the step under a receipt's name. Returns null if another step has that name.</summary>
    public abstract Task<Done?> TryRunAsync(ByteString slot, KeyUse use);

    /// <summary>Returns the result that an earlier run has stored, or null if that was of another step.</summary>
    public abstract Task<Done?> TryRepeatAsync(StoredStep earlier, KeyUse use);

    /// <summary>Runs the step where an earlier run has made another one. It must not take effect.</summary>
    public abstract Task<T> RunDisplacedAsync(ByteString slot);

    /// <summary>Returns null if the slot is free.</summary>
    public abstract Task<Receipt?> ReadAsync(ByteString slot);

    /// <summary>The refusal of a step that may or may not be the one that has taken effect in its place.</summary>
    protected static EntityException Displaced(ByteString slot, string what) => new(
        EntityFailure.KeyReused,
        slot[0] == Machine.AutomaticReceipts.OfRequest
            ? $"The Idempotency-Key was used for another request, or the endpoint made another {what} the first time."
            : $"An earlier run of this work made another {what} in this place, and that has taken effect. "
                + "Send the same in each run, without the current time or a new Guid. "
                + "If each run should take effect, use entities.WithoutAutomaticKeys().");

    internal sealed record Done(T Result);
}

/// <summary>What an earlier run has left in a slot.</summary>
internal sealed record StoredStep(ByteString Slot, KeyUse Use, Receipt Receipt);
