namespace ActorPhysics.Testing;

/// <summary>Runs the suites of whole nodes with several event loops: <c>TEST_LOOPS=3 dotnet test</c>.</summary>
internal static class TestLoops
{
    /// <summary>The value of <c>node.loops</c> on nodes whose test does not set it.</summary>
    public static string Count => Environment.GetEnvironmentVariable("TEST_LOOPS") is { Length: > 0 } count ? count : "1";
}
