using System.Text;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Restores a service that defines its groups and spaces in code.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class HostedRestoreTests
{
    private const string Settings = """
        actorphysics {
          groups = [ { id = 1, name = main, machine = kv, members = [1] }, { id = 1000, name = config, machine = config, members = [1] } ]
          config.group = 1000
          spaces = [ { name = orders, replicas = 1 } ]
        }
        """;

    [Fact]
    public async Task One_option_restores_from_a_moved_folder_and_the_new_id_replaces_it_later()
    {
        await using HostCluster old = await new HostCluster(Host.Standalone, nodes: 1) { Overrides = _ => Settings }.StartAsync();
        string folder = Path.Combine(old.Folder, "moved");
        Directory.Move(await UnpackedBackupAsync(old), folder);
        string id = PhysicsSettings.LoadFile(BackupFile.SettingsIn(folder)!).GetString("actorphysics.cluster.id");

        Assert.Equal("2 2", await CountInServiceAsync(old, new() { ClusterId = "specs", RestoreFrom = folder }));
        Directory.Delete(folder, recursive: true);

        var missing = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => CountInServiceAsync(old, new() { RestoreFrom = folder }));
        Assert.Contains("set ClusterId", missing.Message, StringComparison.Ordinal);
        Assert.Equal("3 3", await CountInServiceAsync(old, new() { ClusterId = id, RestoreFrom = "" }));

        BackupFile.Restore(Path.Combine(old.Folder, "backup"), folder);
        var used = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => CountInServiceAsync(old, new() { RestoreFrom = folder }));
        Assert.Contains("A restore needs empty storage", used.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_does_not_start_empty_in_the_folder_of_a_restore()
    {
        await using HostCluster old =
            await new HostCluster(Host.Standalone, nodes: 1) { Overrides = _ => Settings }.StartAsync();
        var options = new ActorPhysicsOptions { DataDirectory = await UnpackedBackupAsync(old) };
        using IHost service = new HostBuilder()
            .ConfigureServices(services => services.AddAkka("shop", akka => akka.WithActorPhysics(options))).Build();

        var refusal = await Assert.ThrowsAsync<PhysicsConfigurationException>(() => service.StartAsync());

        Assert.Contains("Physics__RestoreFrom", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_settings_file_may_repeat_the_groups_but_not_change_them()
    {
        await using HostCluster old = await new HostCluster(Host.Standalone, nodes: 1) { Overrides = _ => Settings }.StartAsync();
        string hocon = await File.ReadAllTextAsync(BackupFile.SettingsIn(await UnpackedBackupAsync(old))!);

        foreach (string changed in (string[])["id = 7,", "id = 1, members = [1],", "id = 1, storage = disk,"])
        {
            await Assert.ThrowsAsync<PhysicsConfigurationException>(() => CountInServiceAsync(old, new(), hocon.Replace("id = 1,", changed, StringComparison.Ordinal)));
        }

        Assert.Equal("2 2", await CountInServiceAsync(old, new(), hocon));
    }

    private static async Task<string> UnpackedBackupAsync(HostCluster old)
    {
        (string file, string folder) = (Path.Combine(old.Folder, "backup"), Path.Combine(old.Folder, "restored"));
        ActorPhysicsClient client = await old.ConnectAsync();
        await HostCluster.UntilAsync(async () => (await new ControlClient(client).SpacesAsync()).Any(space => space.Stage == SpaceStage.Serving));
        await CountAsync(client);
        await BackupFile.SaveAsync(file, output => new BackupClient(client).WriteAsync(output));
        BackupFile.Restore(file, folder);
        return folder;
    }

    private static async Task<string> CountInServiceAsync(HostCluster old, ActorPhysicsOptions options, string hocon = "actorphysics {}")
    {
        options.AddGroup("main").AddSpace("orders").ConnectionString = $"Data Source=\"{Path.Combine(old.Folder, "shop.db")}\"";
        using IHost service = new HostBuilder()
            .ConfigureServices(services => services.AddAkka("shop", akka => akka.AddHocon(hocon, HoconAddMode.Prepend).WithActorPhysics(options))).Build();
        await service.StartAsync();
        string counts = await CountAsync(service.Services.GetRequiredService<ActorSystem>().GetActorPhysics().Client);
        await service.StopAsync();
        return counts;
    }

    /// <summary>Adds one to a key of the group and to one of the space, and returns both.</summary>
    private static async Task<string> CountAsync(ActorPhysicsClient client)
    {
        var group = await new KvClient(client, new GroupId(1)).AddAsync("count", 1, timeout: CommandLine.Patience);
        var space = await new KvSpaceClient(client, "orders").AddAsync("count", 1, timeout: CommandLine.Patience);
        return $"{Encoding.UTF8.GetString(group.Result.Value!.Value.Span)} {Encoding.UTF8.GetString(space.Result.Value!.Value.Span)}";
    }
}
