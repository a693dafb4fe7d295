using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Core.Time;

/// <summary>The one bound on how far the wall clocks of a cluster may differ. See docs/design/time.md.</summary>
[Experimental("APINTERNAL")]
public static class ClockSkew
{
    /// <summary>Clocks that differ by more contradict each other. It decides replicated state, so it is part of the protocol.</summary>
    public const ulong MaxMs = 5_000;
}
