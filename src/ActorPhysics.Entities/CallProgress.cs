namespace ActorPhysics.Entities;

/// <summary>News of one of an entity's calls. See docs/guide/entities-progress.md.</summary>
public sealed class CallProgress<T>
{
    public ProgressKind Kind { get; init; }

    /// <summary>In the order in which they were reported. Empty for the other kinds.</summary>
    public IReadOnlyList<T> Pieces { get; init; } = [];

    /// <summary>Tells the entity's calls apart, and is the same in every attempt. Empty in a gap in which whole calls may have been missed.</summary>
    public string Call { get; init; } = "";

    /// <summary>Null if the cluster no longer knows the call.</summary>
    public string? Destination { get; init; }

    /// <summary>The call's <see cref="CallOptions.Name"/>.</summary>
    public string? Name { get; init; }

    /// <summary>The <see cref="CallAttempt.Number"/>, or 0 if the cluster no longer knows the call.</summary>
    public int Attempt { get; init; }

    /// <summary>Lets a reader go on after this news, through any node.</summary>
    public string Token { get; init; } = "";
}

/// <summary>What a <see cref="CallProgress{T}"/> says.</summary>
public enum ProgressKind
{
    /// <summary>An attempt begins. Discard the pieces that you have of this call.</summary>
    Reset = 0,

    /// <summary>The attempt has reported pieces.</summary>
    Pieces = 1,

    /// <summary>Pieces may be missing here, because they are no longer kept.</summary>
    Gap = 2,

    /// <summary>The call has ended, with any outcome. Its entity may have yet to handle the answer.</summary>
    End = 3,
}
