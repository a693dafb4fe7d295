using System.Net;
using System.Net.Sockets;
using ActorPhysics.Akka;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Testing;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Archive;

/// <summary>A service that is refused writes to the console, and sets the exit code of the process.</summary>
[Collection(nameof(Alone))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class RefusedStartTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("refused-");

    private string Source => Path.Combine(_folder.FullName, "source");

    private string Target => Path.Combine(_folder.FullName, "target");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_service_is_refused_in_one_line_and_no_refusal_changes_a_later_restore()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        string port = taken.LocalEndpoint.ToString()!;
        string[] restore = [$"--Physics:RestoreFrom={Source}", "--Physics:RestoreTo=latest", $"--Physics:Archive={Target}"];
        await AssertRefusedAsync("in use", "old", "--Physics:ClusterId=mistyped", $"--Physics:ClientAddress={port}");
        Assert.Equal(1, await AddInServiceAsync("old", $"--Physics:Archive={Source}"));

        await AssertRefusedAsync("A restore needs empty storage", "old", restore);
        await AssertRefusedAsync("in use", "new", [.. restore, $"--urls=http://{port}"]);
        await AssertRefusedAsync("in use", "new", [.. restore, $"--InCode={port}"]);
        await AssertRefusedAsync("in use", "new", [.. restore, $"--Physics:HttpAddress={port}"]);
        await AssertRefusedAsync("in use", "new", [.. restore, $"--Physics:Nodes:0={port}"]);
        await AssertRefusedAsync("in use", "new", [.. restore, "--Physics:RestoreHeld=true", $"--Physics:ClientAddress={port}"]);
        await AssertRefusedAsync("The settings must have the group", "new", [.. restore, "--WithoutGroup=true"]);

        Assert.Equal(2, await AddInServiceAsync("old", $"--Physics:Archive={Source}"));
        Assert.Equal(3, await AddInServiceAsync("new", restore));
    }

    [Fact]
    public async Task A_file_that_is_no_database_is_refused_in_one_line()
    {
        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, "text.db"), new string('x', 9000));
        _folder.CreateSubdirectory("folder.db");

        await AssertRefusedAsync("is no SQLite database", "text", "--Physics:Journal=Sql");
        await AssertRefusedAsync("is no SQLite database", "folder", "--Physics:Journal=Sql");

        const string NamedTable = "--Hocon=actorphysics.journal.default.journal.table-name = own";
        await AssertRefusedAsync("is no SQLite database", "text", "--Physics:Journal=Sql", NamedTable);
    }

    [Fact]
    public async Task Only_a_start_that_has_used_its_database_keeps_the_node_from_changing_to_the_log()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        await AssertRefusedAsync("in use", "refused", "--Physics:Journal=Sql", $"--Physics:ClientAddress={taken.LocalEndpoint}");
        Assert.Equal(1, await AddInServiceAsync("refused", $"--Physics:Archive={Source}"));

        await AddInServiceAsync("used", "--Physics:Journal=Sql", $"--Physics:Archive={Target}");
        await AssertRefusedAsync("data is in the SQLite database", "used");
    }

    [Fact]
    public async Task A_service_that_takes_its_client_before_the_start_is_not_refused_for_its_own_port()
    {
        await using WebApplication app = Service("early", [$"--Physics:Nodes:0=127.0.0.1:{LoopbackPorts.Find(1)[0]}"]);
        app.Services.GetRequiredService<EntityClient>();

        Assert.True(await app.TryStartActorPhysicsAsync(CancellationToken.None));
        await app.StopAsync(CancellationToken.None);
    }

    [Fact]
    public Task Both_hosts_in_one_application_are_refused_in_one_line() => AssertRefusedAsync("adds two nodes", "new", "--WithStandalone=true");

    [Fact]
    public Task A_wrong_web_address_is_refused_in_one_line() =>
        AssertRefusedAsync("The web server cannot start", "new", "--urls=http://127.0.0.1:99999", "--Logging:LogLevel:Default=None");

    [Fact]
    public async Task A_standalone_node_whose_port_is_taken_fixes_neither_the_point_nor_the_id_of_its_restore()
    {
        await using HostCluster old = await ArchivedCluster.New(Host.Standalone, Source, nodes: 1).StartAsync();
        await old.AddAsync("w0", 1);
        await old.UntilArchivedAsync();
        await using HostCluster restored = ArchivedCluster.Restored(Host.Standalone, Source, "latest", Target, nodes: 1);
        using (var taken = new TcpListener(IPAddress.Loopback, restored.AddressOf(1).Port))
        {
            taken.Start();
            await Assert.ThrowsAsync<NodeStartException>(restored.StartAsync);
            await restored.KillAsync(1);
        }

        await old.AddAsync("w0", 10);
        await old.UntilArchivedAsync();
        Assert.NotEqual(ProposedId(TimeProvider.System), ProposedId(new HourLater()));

        await restored.StartAsync();
        Assert.Equal(111, await restored.AddAsync("w0", 100));
    }

    private string ProposedId(TimeProvider clock)
    {
        using IArchiveStore source = ArchiveStores.Open(Source);
        using IArchiveStore target = ArchiveStores.Open(Target);
        var request = new RestoreRequest(Source, "latest", IsHeld: false, Target);
        return new RestoreAgreement(request, new(source, default), new(target, default), clock).Propose(knownId: null).Manifest.Cluster;
    }

    private WebApplication Service(string data, string[] settings)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(["--urls=http://127.0.0.1:0", .. settings]);
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        builder.AddActorPhysics("bank", physics =>
        {
            physics.ConnectionString = $"Data Source={Path.Combine(_folder.FullName, data)}.db";
            physics.AddEntity<Wallet>("wallet");
            if (builder.Configuration["WithoutGroup"] is null)
            {
                physics.AddGroup("main");
            }
        }, (akka, _) => akka.AddHocon($"actorphysics.archive.interval = 200 ms\n{builder.Configuration["Hocon"]}", HoconAddMode.Prepend));
        if (builder.Configuration["InCode"] is { } endpoint)
        {
            builder.WebHost.UseKestrel(kestrel => kestrel.Listen(IPEndPoint.Parse(endpoint)));
        }

        if (builder.Configuration["WithStandalone"] is not null)
        {
            builder.Services.AddStandaloneActorPhysics(NodeOptions.FromText("""
                actorphysics.cluster.nodes = [ { id = 1, name = only, address = "127.0.0.1:1" } ]
                actorphysics.groups = [ { id = 1, name = main, machine = kv, members = [1] } ]
                """));
        }

        return builder.Build().UseActorPhysics();
    }

    private async Task<long> AddInServiceAsync(string data, params string[] settings)
    {
        await using WebApplication app = Service(data, settings);
        Assert.True(await app.TryStartActorPhysicsAsync(CancellationToken.None));
        EntityClient entities = app.Services.GetRequiredService<EntityClient>().WithTimeout(CommandLine.Patience);
        long cents = await entities.Get<Wallet>("w0").AskAsync(new Add(1), cancellation: CancellationToken.None);
        ulong now = (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        PhysicsNode node = app.Services.GetRequiredService<global::Akka.Actor.ActorSystem>().GetActorPhysics();
        await HostCluster.UntilAsync(async () => (await node.GetStatusAsync()).Archive!.Restorable.UnixMilliseconds > now);
        await app.StopAsync(CancellationToken.None);
        return cents;
    }

    private async Task AssertRefusedAsync(string reason, string data, params string[] settings)
    {
        TextWriter output = Console.Out;
        TextWriter errors = Console.Error;
        await using var said = new StringWriter();
        try
        {
            Console.SetOut(said);
            Console.SetError(Console.Out);
            await Service(data, settings).RunActorPhysicsAsync().WaitAsync(CommandLine.Patience);
            Assert.Equal(ExitCodes.CannotStart, Environment.ExitCode);
        }
        finally
        {
            Environment.ExitCode = 0;
            Console.SetOut(output);
            Console.SetError(errors);
        }

        string text = said.ToString().TrimEnd();
        Assert.True(text.Split('\n')[^1].Contains(reason, StringComparison.Ordinal) && !text.Contains("Exception", StringComparison.Ordinal), text);
    }

    private sealed class HourLater : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddHours(1);
    }
}
