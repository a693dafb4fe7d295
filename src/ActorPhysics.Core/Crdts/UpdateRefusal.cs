using ActorPhysics.Core.Causal;

namespace ActorPhysics.Core.Crdts;

/// <summary>Why a replicated value does not take an update.</summary>
/// <param name="Reason">For people.</param>
/// <param name="Kind">For programs.</param>
internal sealed record UpdateRefusal(string Reason, CausalRefusal Kind = CausalRefusal.Invalid)
{
    /// <summary>Most refusals are only a reason, which is null if there is none.</summary>
    public static implicit operator UpdateRefusal?(string? reason) => reason is null ? null : new(reason);
}
