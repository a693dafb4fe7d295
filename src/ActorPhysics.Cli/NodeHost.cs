namespace ActorPhysics.Cli;

internal enum NodeHost
{
    Standalone,
    Akka,
}

internal static class NodeHosts
{
#if WITH_AKKA
    private const bool HasAkka = true;
#else
    private const bool HasAkka = false;
#endif

    /// <exception cref="ArgumentException">This build lacks the host.</exception>
    public static NodeHost Require(NodeHost host) => host == NodeHost.Standalone || HasAkka
        ? host
        : throw new ArgumentException("the Native AOT build cannot run Akka.NET nodes; use the ordinary build (dotnet actorphysics.dll) for --host akka");
}
