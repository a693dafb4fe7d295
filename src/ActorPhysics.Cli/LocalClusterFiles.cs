using System.Globalization;
using System.Text;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Nodes.Configuration.Hocon;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Cli;

/// <summary>Writes the configuration files of a cluster on this machine's loopback.</summary>
internal static class LocalClusterFiles
{
    private const string CommonName = "cluster.conf";
    private const string ByzantineSetting = $", failure-model = {LocalByzantineFiles.Model}";

    public static bool Exist(string folder) => File.Exists(Path.Combine(folder, CommonName));

    public static string NewClusterId() => $"local-{Guid.NewGuid():N}";

    /// <returns>The file of each node.</returns>
    public static string[] Write(string folder, int nodes, int basePort, string? include, bool withSpaces,
        int? httpPort = null, string? token = null)
    {
        string common = Path.Combine(folder, CommonName);
        if (!File.Exists(common))
        {
            // Kept from run to run: the cluster's name is part of every data folder.
            File.WriteAllText(common, Common(nodes, basePort, include, BackupFile.SettingsIn(folder), withSpaces, LocalByzantineFiles.KeysIn(folder)));
        }

        var files = new string[nodes];
        for (int node = 1; node <= nodes; node++)
        {
            files[node - 1] = Path.Combine(folder, $"n{node}.conf");
            string http = httpPort is null ? "" : string.Create(CultureInfo.InvariantCulture, $"actorphysics.http.address = \"127.0.0.1:{httpPort + node - 1}\"\n");
            http += token is null ? "" : $"actorphysics.http.dashboard-token = \"{token}\"\n";
            File.WriteAllText(files[node - 1], OneNode(folder, node) + LocalByzantineFiles.SettingsOf(folder, node) + http);
        }

        return files;
    }

    private static string Common(int nodes, int basePort, string? include, string? restored, bool withSpaces, KeyFolder? keys)
    {
        var text = new StringBuilder();
        text.Append("# A cluster of node processes on this machine. Written once; change it while the cluster is stopped.\n");
        if (restored is not null)
        {
            text.Append(CultureInfo.InvariantCulture, $"include required(file({HoconTree.Quote(restored)}))\nactorphysics.group-defaults.members = [{Numbers(nodes)}]\n");
        }
        else if (withSpaces)
        {
            text.Append(Groups(nodes, keys is null ? "" : ByzantineSetting));
        }
        else if (keys is not null)
        {
            text.Append($"actorphysics.groups = [ {{ id = 1, name = main{ByzantineSetting} }} ]\n");
        }

        if (include is not null)
        {
            text.Append(CultureInfo.InvariantCulture, $"include required(file({HoconTree.Quote(Path.GetFullPath(include))}))\n");
        }

        text.Append("actorphysics {\n  cluster {\n");
        text.Append(restored is null ? $"    id = {HoconTree.Quote(keys is null ? NewClusterId() : GroupKeys.Load(keys.PublicKeys).Cluster)}\n" : "").Append("    nodes = [\n");
        for (int node = 1; node <= nodes; node++)
        {
            text.Append(CultureInfo.InvariantCulture, $"      {{ id = {node}, name = \"n{node}\", address = \"127.0.0.1:{basePort + node - 1}\" }}\n");
        }

        text.Append("    ]\n  }\n}\n");
        return text.ToString();
    }

    /// <summary>One group for keys of no space, on all nodes, and the config group on an odd number of them, five at most. What is included may say otherwise.</summary>
    private static string Groups(int nodes, string ofMain)
    {
        const int MostConfigMembers = 5;
        int members = Math.Min(nodes % 2 == 0 ? nodes - 1 : nodes, MostConfigMembers);
        return $$"""
            actorphysics {
              config.group = 2
              groups = [
                { id = 1, name = main, members = [{{Numbers(nodes)}}]{{ofMain}} }
                { id = 2, name = config, machine = config, members = [{{Numbers(members)}}] }
              ]
            }

            """;
    }

    private static string Numbers(int count) => string.Join(", ", Enumerable.Range(1, count));

    private static string OneNode(string folder, int node) => string.Create(
        CultureInfo.InvariantCulture,
        $"include required(file(\"{CommonName}\"))\nactorphysics.node {{ id = {node}, data-dir = {HoconTree.Quote(Path.Combine(folder, $"n{node}"))} }}\n");
}
