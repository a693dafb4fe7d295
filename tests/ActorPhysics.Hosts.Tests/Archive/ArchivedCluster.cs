using System.Text.Json;
using System.Text.Json.Nodes;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Wire.Backup;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Archive;

/// <summary>Clusters with continuous backup, which write a restore point five times a second.</summary>
internal static class ArchivedCluster
{
    public static HostCluster New(Host host, string archive, int nodes = 3, string settings = "", Action<StateMachineRegistry>? register = null) =>
        new(host, nodes, $"archive {{ address = {JsonSerializer.Serialize(archive)}, interval = 200 ms }}\n{settings}")
        {
            Machines = (_, machines) => (register ?? AddWallet)(machines),
        };

    /// <summary>
    /// A cluster that starts from an archive. Only the typed options of Akka.Hosting and the standalone host set the new id themselves.
    /// </summary>
    public static HostCluster Restored(
        Host host, string source, string time, string archive, int nodes = 3, string settings = "", Action<StateMachineRegistry>? register = null,
        string? keyFile = null)
    {
        HostCluster cluster = New(host, archive, nodes, $"{settings}\n{KeySetting(keyFile)}", register);
        string id = host is Host.Akka or Host.AkkaSql
            ? ArchiveRestore.ClusterIdOf(new RestoreRequest(source, time, IsHeld: false, archive, keyFile))
            : "specs";
        cluster.Overrides = _ => $"actorphysics.cluster {{ id = {id}, restore-from = {JsonSerializer.Serialize(source)}, restore-to = \"{time}\" }}";
        return cluster;
    }

    public static string KeySetting(string? file) => $"archive.key-file = {JsonSerializer.Serialize(file)}";

    /// <summary>Waits until the archive has all that was acknowledged before this call.</summary>
    /// <returns>A time that restores that.</returns>
    public static async Task<string> UntilArchivedAsync(this HostCluster cluster, int node = 1)
    {
        var now = new LogTime((ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        return ArchiveTime.Text((await cluster.UntilArchiveAsync(status => status.Restorable > now, node)).Restorable);
    }

    public static async Task<ArchiveStatus> UntilArchiveAsync(this HostCluster cluster, Func<ArchiveStatus, bool> isWanted, int node = 1)
    {
        ArchiveStatus status = ArchiveStatus.Unknown;
        Exception? late = await Record.ExceptionAsync(
            () => HostCluster.UntilAsync(async () => isWanted(status = (await cluster.StatusAsync(node)).Archive!)));
        Assert.True(late is null, $"{status}\n{late}");
        return status;
    }

    public static Task<long> AddAsync(this HostCluster cluster, string wallet, long cents, int node = 1) =>
        cluster.EntitiesOf(node).Get<Wallet>(wallet).AskAsync(new Add(cents));

    /// <summary>What an archive has in the wallet <c>w0</c>.</summary>
    public static async Task<long> CentsAtAsync(string archive, string time = "latest")
    {
        CliResult result = await CommandLine.RunAsync("entities", "get", "wallet", "w0", "--backup", archive, "--at", time);
        Assert.True(result.ExitCode == 0, result.ToString());
        return (long)JsonNode.Parse(result.Output)!["cents"]!;
    }

    private static void AddWallet(StateMachineRegistry machines) => machines.AddEntity<Wallet>("wallet");
}
