using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Testing;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Dashboard;

/// <summary>A web application with one node of either host. Its group 1, <c>mail</c>, emits effects that nobody delivers.</summary>
internal sealed class ShopApplication : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-dashboard-");
    private readonly NodeAddress _address = new("127.0.0.1", LoopbackPorts.Find(1)[0]);

    /// <param name="settings">HOCON inside the section <c>actorphysics</c>.</param>
    public ShopApplication(Host host, int groups = 1, string settings = "")
    {
        string others = string.Concat(Enumerable.Range(2, groups - 1).Select(id => $", {{ id = {id}, name = shop-{id}, members = [1] }}"));
        string own = host == Host.Akka
            ? $"node.client-address = \"{_address}\", journal.connection-string = {Quoted.HoconDataSource(Path.Combine(_folder.FullName, "node.db"))}"
            : $$"""
                cluster.nodes = [ { id = 1, name = node-1, address = "{{_address}}" } ]
                node.data-dir = {{JsonSerializer.Serialize(Path.Combine(_folder.FullName, "data"))}}, journal { segment-bytes = 8 MiB, disk-reserve-bytes = 1 MiB }
                """;
        string hocon = $"actorphysics {{\ngroups = [ {{ id = 1, name = mail, machine = mail, members = [1] }}{others} ]\n{own}\n{settings}\n}}";
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--environment=Staging"]);
        builder.Logging.ClearProviders();
        builder.Services.AddAuthorization().AddAuthentication().AddBearerToken();
        builder.Services.AddDataProtection().PersistKeysToFileSystem(_folder.CreateSubdirectory("keys"));
        _ = host == Host.Akka
            ? builder.Services.AddAkka("shop", akka => akka.AddHocon($"akka.loglevel = ERROR\n{hocon}", HoconAddMode.Prepend).WithActorPhysics(physics => physics.ConfigureMachines((machines, _) => Register(machines))))
            : builder.Services.AddStandaloneActorPhysics(NodeOptions.FromText(hocon), Register);
        builder.Services.AddActorPhysicsMonitoring();
        App = builder.Build();
        App.Urls.Add("http://127.0.0.1:0");
    }

    public WebApplication App { get; }

    public string Url => App.Urls.Single();

    public async Task<ActorPhysicsClient> ConnectAsync(ClientTlsOptions? tls = null) => await ActorPhysicsClient.ConnectAsync(
        new ClientOptions { Nodes = [_address], RequestTimeout = CommandLine.Patience, ConnectTimeout = CommandLine.Patience, Tls = tls }, cancellation: CancellationToken.None);

    public async Task<Coordinate> EmitAsync(string key, ClientTlsOptions? tls = null)
    {
        await using ActorPhysicsClient client = await ConnectAsync(tls);
        return (await client.WriteAsync(new GroupId(1), JsonSerializer.SerializeToUtf8Bytes(key), cancellation: CancellationToken.None)).Coordinate;
    }

    public async ValueTask DisposeAsync()
    {
        await App.StopAsync(CancellationToken.None);
        await App.DisposeAsync();
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        _folder.Delete(recursive: true);
    }

    private static void Register(StateMachineRegistry machines) => machines.Add("mail", () => new Mail());

    private sealed class Mail : StateMachine<string, int>
    {
        private int _sent;

        public override int Apply(in ApplyContext context, string command)
        {
            context.Emit("post", command, "secret payload"u8);
            return ++_sent;
        }

        public override IStateCapture Capture() => StateCapture.Json(_sent);

        public override void Restore(Stream snapshot) => _sent = StateCapture.ReadJson<int>(snapshot);
    }
}
