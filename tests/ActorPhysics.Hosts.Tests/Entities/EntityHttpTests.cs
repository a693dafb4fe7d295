using System.Net.ServerSentEvents;
using ActorPhysics.Akka;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Entities;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class EntityHttpTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-entities-");

    public void Dispose()
    {
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [BothHosts]
    public async Task A_web_service_honours_keys_reports_problems_and_streams_changes(Host host)
    {
        WebApplicationBuilder builder = Builder(host);
        builder.Services.AddScoped(_ => new Fee(1));
        await using WebApplication app = builder.Build();
        app.UseEntityProblemDetails();
        app.MapPost("/add/{cents}", (long cents, EntityClient entities, HttpContext http) => entities.WithTimeout(Timeout.InfiniteTimeSpan).Get<Till>("a").AskAsync(new Add(cents), http));
        app.MapPost("/atomic/{cents}", (long cents, EntityClient entities, HttpContext http) =>
            entities.WithTimeout(Timeout.InfiniteTimeSpan).TransactAsync(http, "", transaction => transaction.Get<Till>("a").AskAsync(new Add(cents), cancellation: http.RequestAborted)));
        app.MapPost("/show/{id}", (string id, EntityClient entities) => entities.States<WalletState>().GetAsync(id, CancellationToken.None));
        app.MapGet("/events", (EntityClient entities) => entities.WithTimeout(Timeout.InfiniteTimeSpan).States<WalletState>().WatchAllAsEvents(view: state => state.Cents));
        await app.StartAsync(CancellationToken.None);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri(app.Urls.Single()) };
        Task<HttpResponseMessage> SendAsync(HttpMethod method, string path, string header, string? value) =>
            http.SendAsync(new HttpRequestMessage(method, path) { Headers = { { header, value } } }, HttpCompletionOption.ResponseHeadersRead, CancellationToken.None);
        async Task<string> PostAsync(string path, string key) =>
            await SendAsync(HttpMethod.Post, path, "Idempotency-Key", key) is var response ? $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync(CancellationToken.None)}" : "";
        async Task<SseItem<string>[]> EventsAsync(string? after) =>
            await SseParser.Create(await (await SendAsync(HttpMethod.Get, "/events", "Last-Event-ID", after)).Content.ReadAsStreamAsync(CancellationToken.None)).EnumerateAsync(CancellationToken.None).Take(2).ToArrayAsync(CancellationToken.None);

        Assert.Equal(["200 9", "200 9"], [await PostAsync("/add/10", "k1"), await PostAsync("/add/10", "\"k1\"")]);
        SseItem<string>[] first = await EventsAsync(after: null);
        Assert.Equal(["200 13", "200 13"], [await PostAsync("/atomic/5", "k1"), await PostAsync("/atomic/5", "k1")]);

        Assert.Equal(["reset {}", """message {"id":"a","state":9}"""], first.Select(each => $"{each.EventType} {each.Data}"));
        Assert.Equal(["resumed {}", """message {"id":"a","state":13}"""], (await EventsAsync(first[1].EventId)).Select(each => $"{each.EventType} {each.Data}"));
        Assert.Equal(400, (int)(await SendAsync(HttpMethod.Get, "/events", "Last-Event-ID", "nonsense")).StatusCode);
        Assert.StartsWith("422", await PostAsync("/add/11", "k1"));
        Assert.StartsWith("422", await PostAsync("/atomic/6", "k1"));
        Assert.Matches("^409 .*\"detail\":\"no refunds\",\"mayHaveTakenEffect\":false", await PostAsync("/add/-1", "k2"));
        Assert.Matches("^500 (?!.*secret)", await PostAsync("/add/0", "k3"));
        Assert.Matches("^400 .*does not decode", await PostAsync("/show/a%2Fb", "k4"));
        if (host == Host.Akka)
        {
            Assert.Equal(14, await app.Services.GetRequiredService<IRequiredActor<Till>>().ActorRef.Ask<long>(new ShardingEnvelope("a", new Add(2)), CancellationToken.None));
        }

        await app.StopAsync(CancellationToken.None);
    }

    [Fact]
    public async Task A_missing_service_fails_the_start()
    {
        await using WebApplication app = Builder(Host.Standalone).Build();

        Assert.Contains("Till needs the service Fee", (await Assert.ThrowsAsync<NodeStartException>(() => app.StartAsync(CancellationToken.None))).Message);
    }

    private WebApplicationBuilder Builder(Host host)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        string settings = $$"""
            actorphysics {
              cluster.nodes = [ { id = 1, name = only, address = "127.0.0.1:{{LoopbackPorts.Find(1)[0]}}" } ]
              node.data-dir = {{System.Text.Json.JsonSerializer.Serialize(_folder.FullName)}}
              journal { segment-bytes = 4 MiB, disk-reserve-bytes = 1 MiB }
              groups = [ { id = 1000, name = config, machine = config, members = [1] } ]
              config.group = 1000
            }
            """;
        _ = host == Host.Standalone
            ? builder.Services.AddStandaloneActorPhysics(NodeOptions.FromText(settings), machines => machines.AddEntity<Till>("till"))
            : builder.Services.AddEntityClient().AddAkka("shop", akka => akka.WithActorPhysics(physics =>
                physics.AddEntity<Till>("till").ConnectionString = $"Data Source=\"{Path.Combine(_folder.FullName, "shop.db")}\""));
        return builder;
    }

    public sealed record Fee(long Cents);

    public sealed class Till(Fee fee) : Entity<WalletState>
    {
        public long Handle(Add add) => add.Cents switch
        {
            < 0 => throw new RefusedException("no refunds"),
            0 => throw new IOException("secret"),
            _ => State.Cents += add.Cents - fee.Cents,
        };
    }
}
