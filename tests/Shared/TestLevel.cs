namespace ActorPhysics.Testing;

/// <summary>
/// Keeps a test or a class out of <c>dotnet test ActorPhysics.sln</c>: <c>[Trait(TestLevel.Name, TestLevel.Gate)]</c>. A test with both levels
/// counts as <see cref="Full"/>. See docs/design/ci.md.
/// </summary>
internal static class TestLevel
{
    public const string Name = "Level";

    /// <summary>Run by <c>.ci/run</c>: it takes long, or needs more than the SDK.</summary>
    public const string Gate = "Gate";

    /// <summary>Run by <c>.ci/full</c> alone.</summary>
    public const string Full = "Full";
}
