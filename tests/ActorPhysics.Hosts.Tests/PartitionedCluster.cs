using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Three node processes of either host in a <see cref="NetworkNamespace"/>, with the key-value group 1 and the config group 2.</summary>
/// <param name="settings">HOCON from the root, the same for all nodes.</param>
internal sealed class PartitionedCluster(Host host, string settings = "")
    : NodeProcesses(Count, Groups, onAkka: host == Host.Akka, new NetworkNamespace(), settings)
{
    /// <summary>On a busy machine a resolver might end nodes before they have reconnected.</summary>
    public const string PatientResolver = "akka.cluster.split-brain-resolver.stable-after = 10 m";

    /// <summary>All messages between Akka.NET nodes take Akka.Remote, in plain text.</summary>
    public const string RemotingAlone =
        PatientResolver + "\nactorphysics.node { direct-link = off, needs-remote-tls = off }\nakka.remote.dot-netty.tcp.enable-ssl = off";

    private const string Groups = """
        groups = [ { id = 1, name = main, members = [1, 2, 3] }, { id = 2, name = config, machine = config, members = [1, 2, 3] } ]
        config.group = 2
        """;

    protected override string LogLevel => "Information";
}
