using System.Data.Common;
using System.Net;
using System.Net.Sockets;
using ActorPhysics.Nodes.Configuration.Hocon;

namespace ActorPhysics.Cli;

/// <summary>Turns the files of <see cref="LocalClusterFiles"/> into those of Akka.NET nodes, which serve clients on the same ports.</summary>
internal static class LocalAkkaFiles
{
    private const string CommonName = "akka.conf";

    // Below the ports that operating systems give to outgoing connections, so that a node finds its port free when it restarts.
    private const int FirstRemotingPort = 12_000;
    private const int RemotingPorts = 8_000;

    /// <summary>The host that the folder's cluster has, or else the one that is asked for.</summary>
    /// <exception cref="ArgumentException">They differ: the other host would start empty.</exception>
    public static NodeHost HostOf(string folder, NodeHost? asked)
    {
        NodeHost? present = File.Exists(Path.Combine(folder, CommonName)) ? NodeHost.Akka : Directory.Exists(Path.Combine(folder, "n1")) ? NodeHost.Standalone : null;
        return present is null || asked is null || present == asked
            ? NodeHosts.Require(present ?? asked ?? NodeHost.Standalone)
            : throw new ArgumentException($"{folder} holds a cluster of --host {$"{present}".ToLowerInvariant()}; use another --data, or move the cluster with backup and restore");
    }

    public static void Extend(string folder, string[] nodeFiles, int basePort, int? httpPort, string? journal = null)
    {
        // The first run's choice becomes the folder's default. A later one applies to its run alone, so that a refused start changes nothing.
        string choice = journal is null ? "" : $"actorphysics.persistence.journal = \"actorphysics.{(journal == "wal" ? "wal" : "journal")}\"\n";
        string common = Path.Combine(folder, CommonName);
        if (!File.Exists(common))
        {
            File.WriteAllText(common, Common(nodeFiles.Length, taken: new[] { basePort, httpPort ?? basePort }.SelectMany(first => Enumerable.Range(first, nodeFiles.Length))) + choice);
        }

        foreach ((int index, string file) in nodeFiles.Index())
        {
            string data = Directory.CreateDirectory(Path.Combine(folder, $"n{index + 1}")).FullName;
            var database = new DbConnectionStringBuilder { ["Data Source"] = Path.Combine(data, "actorphysics.db") };
            File.WriteAllText(file, $$"""
                include required(file("{{CommonName}}"))
                {{File.ReadAllText(file)}}{{choice}}
                actorphysics {
                  cluster.nodes = ${remoting-nodes}
                  node { data-dir = null, client-address = "127.0.0.1:{{basePort + index}}" }
                  journal.connection-string = {{HoconTree.Quote(database.ConnectionString)}}
                }

                """);
        }
    }

    private static string Common(int nodes, IEnumerable<int> taken)
    {
        IEnumerable<int> ports = Enumerable.Range(FirstRemotingPort, RemotingPorts).Except(taken).Shuffle().Where(IsFree).Take(nodes);
        return $$"""
            # This cluster runs on Akka.NET. Written once; these addresses of Akka.Remote replace those in cluster.conf.
            remoting-nodes = [
            {{string.Join('\n', ports.Select((port, index) => $"  {{ id = {index + 1}, name = n{index + 1}, address = \"127.0.0.1:{port}\" }}"))}}
            ]
            actorphysics {
              groups = [ { id = 1, name = main } ]
              group-defaults.members = [{{string.Join(", ", Enumerable.Range(1, nodes))}}]
            }

            """;
    }

    private static bool IsFree(int port)
    {
        try
        {
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
