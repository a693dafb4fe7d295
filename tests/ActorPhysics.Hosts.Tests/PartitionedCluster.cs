using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Three node processes of either host in a <see cref="NetworkNamespace"/>, with the key-value group 1 and the config group 2.</summary>
/// <param name="settings">HOCON from the root, the same for all nodes.</param>
internal sealed class PartitionedCluster(Host host, string settings = "")
    : NodeProcesses(Count, Groups, onAkka: host == Host.Akka, new NetworkNamespace(), settings)
{
    private const string Groups = """
        groups = [ { id = 1, name = main, members = [1, 2, 3] }, { id = 2, name = config, machine = config, members = [1, 2, 3] } ]
        config.group = 2
        """;

    protected override string LogLevel => "Information";
}
