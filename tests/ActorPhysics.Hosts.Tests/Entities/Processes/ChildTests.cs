using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Processes;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ChildTests
{
    private readonly ConcurrentQueue<(int Number, string Key)> _calls = [];

    [Theory]
    [InlineData(Host.Standalone, true)]
    [InlineData(Host.Akka, false)]
    public async Task A_parent_that_is_put_back_gets_all_answers_again_under_their_first_keys(Host host, bool hasChildren)
    {
        await using HostCluster cluster = await StartAsync(host);
        await cluster.EntitiesOf(1).Get<Film>("a").AskAsync(new Shoot(hasChildren));
        await HostCluster.UntilAsync(async () => (await ShowAsync(cluster, "film", "a"))[hasChildren ? "children" : "owed"]!.AsArray().Count >= 4);
        string lines = await ExportFilmsAsync(cluster);
        await cluster.SucceedsAsync("outbox", "resume", "--all");
        Assert.Equal("012345", await ClipsAsync(cluster));

        await cluster.SucceedsAsync("entities", "import", lines, "--force");
        await cluster.ReleaseAsync();

        Assert.Equal("012345", await ClipsAsync(cluster));
        Assert.Equal((6, 6), (_calls.Distinct().Count(), _calls.DistinctBy(each => each.Key, StringComparer.Ordinal).Count()));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_cluster_that_knows_only_the_erasure_of_a_child_does_not_start_it_again()
    {
        await using HostCluster former = await StartAsync(Host.Standalone);
        await using HostCluster cluster = await StartAsync(Host.Standalone);

        // After a put-back the starts of the children wait, and so are in the backup.
        await former.SucceedsAsync("entities", "put", "film", "a", "{}");
        await former.SucceedsAsync("entities", "import", await ExportFilmsAsync(former));
        await former.EntitiesOf(1).Get<Film>("a").AskAsync(new Shoot(HasChildren: true));
        await HostCluster.UntilAsync(async () => await former.EntitiesOf(1).ReadChildrenAsync("film", "a").CountAsync() == 4);
        ProcessLink fourth = await former.EntitiesOf(1).ReadChildrenAsync("film", "a").LastAsync();
        string lines = await ExportFilmsAsync(former);

        // It finds no entity, and leaves a tombstone as a restore does.
        await cluster.RunAsync("entities", "delete", "scene", fourth.Id, "--force", "--erase");
        await cluster.SucceedsAsync("entities", "import", lines, "--force");
        await cluster.SucceedsAsync("outbox", "resume", "--all");
        await cluster.ReleaseAsync();

        Assert.Equal("012?45", await ClipsAsync(cluster));
    }

    [Theory]
    [BothHosts]
    public async Task Parents_and_children_are_linked_and_hear_of_an_operators_deletion(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        EntityClient entities = cluster.EntitiesOf(1);
        await entities.TransactAsync(each => each.Get<Film>("a").AskAsync(new Shoot(HasChildren: true)));
        await UntilScenesAsync("Start", 4);
        ProcessLink first = await entities.ReadChildrenAsync("film", "a").FirstAsync();

        Assert.Equal(new ProcessLink("film", "a"), await entities.ReadParentAsync(first.Type, first.Id));
        Assert.Null(await entities.ReadParentAsync("film", "a"));
        Assert.Equal("film/a", (string?)(await ShowAsync(cluster, "scene", first.Id))["parent"]);
        Assert.Contains($"  scene/{first.Id}", await cluster.SucceedsAsync("entities", "show", "film", "a"), StringComparison.Ordinal);
        JsonNode child = (await ReadDashboardAsync(cluster))["children"]!["rows"]![0]!;
        Assert.Equal(first.Id, (string?)child["entity"]!["id"]);

        await cluster.SucceedsAsync("entities", "delete", "scene", first.Id, "--force");
        await entities.States<FilmState>().WaitUntilAsync("a", film => film.Clips == "?").WaitAsync(CommandLine.Patience);
        await UntilScenesAsync("Start", 4);
        await cluster.SucceedsAsync("entities", "delete", "film", "a", "--force", "--erase");

        await HostCluster.UntilAsync(async () => (await entities.States<SceneState>().ListAsync()).Items.Count == 0);
        Assert.Empty(await entities.ReadChildrenAsync("film", "a").ToListAsync());

        Task UntilScenesAsync(string step, int count) =>
            HostCluster.UntilAsync(async () => await entities.States<SceneState>().Where(scene => scene.Step == step).CountAsync() == count);
    }

    /// <summary>Takes a backup, and returns the path of its export.</summary>
    private static async Task<string> ExportFilmsAsync(HostCluster cluster)
    {
        string backup = Path.Combine(cluster.Folder, $"{Guid.NewGuid()}");
        await cluster.SucceedsAsync("backup", backup);
        string lines = await cluster.SucceedsAsync("entities", "export", "film", "--backup", backup);
        await File.WriteAllTextAsync($"{backup}.jsonl", lines);
        return $"{backup}.jsonl";
    }

    private static async Task<JsonNode> ShowAsync(HostCluster cluster, string type, string id) =>
        JsonNode.Parse(await cluster.SucceedsAsync("entities", "show", type, id, "--json"))!;

    private static async Task<string> ClipsAsync(HostCluster cluster)
    {
        FilmState? film = null;
        await HostCluster.UntilAsync(async () => (film = await cluster.EntitiesOf(1).States<FilmState>().GetAsync("a")) is { HasEnded: true });
        return film!.Clips;
    }

    private static async Task<JsonNode> ReadDashboardAsync(HostCluster cluster)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(cluster.MonitoredOf(1));
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", policy => policy.RequireAssertion(_ => true));
        await using WebApplication app = builder.Build();
        app.Urls.Add("http://127.0.0.1:0");
        app.MapActorPhysicsDashboard("/node").AllowAnonymous().ShowEntitiesTo("all");
        await app.StartAsync(CancellationToken.None);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        string body = "";
        await HostCluster.UntilAsync(async () =>
        {
            using HttpResponseMessage response = await http.GetAsync($"{app.Urls.Single()}/node/entity.json?type=film&id=a", CancellationToken.None);
            body = await response.Content.ReadAsStringAsync(CancellationToken.None);
            return response.IsSuccessStatusCode;
        });
        return JsonNode.Parse(body)!;
    }

    private async Task<HostCluster> StartAsync(Host host)
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1)
        {
            Machines = (_, machines) => machines.AddEntity<Film>("film").AddEntity<Scene>("scene"),
            Effects = (_, effects) => effects.AddService<Render, int>("farm", (render, key, _) =>
            {
                _calls.Enqueue((render.Number, key));
                return Task.FromResult(render.Number);
            }),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        await cluster.SucceedsAsync("outbox", "pause", "farm");
        return cluster;
    }

    internal sealed record Shoot(bool HasChildren);

    internal sealed record Render(int Number, string Script) : IRequest<int>;

    internal sealed class FilmState : ProcessState
    {
        public string Clips { get; set; } = "";
    }

    internal sealed class SceneState : ProcessState;

    internal sealed class Film : Process<FilmState>
    {
        private DurableList<Render> Scenes => ListOf<Render>("scenes");

        public void Handle(Shoot shoot)
        {
            for (int number = 0; number < 6; number++)
            {
                Scenes.Add(new Render(number, new string('x', 100_000)));
            }

            MoveTo(shoot.HasChildren ? RunScenes : CallFarm);
        }

        private Step RunScenes() => RunAll<Scene>(Scenes, then: Done, each: Keep, atOnce: 4).CancelOnLeave();

        private Step CallFarm() => CallAll("farm", Scenes, then: Done, each: Keep, atOnce: 4);

        private void Keep(Answer<Render, int> clip) => State.Clips += clip.Failure is null ? $"{clip.Reply}" : "?";

        private Step Done() => End();
    }

    internal sealed class Scene : Process<SceneState>
    {
        private Step Start(Render render) => Call("farm", render, then: Rendered);

        private Step Rendered(Answer<Render, int> clip) => EndWith(clip.Reply);
    }
}
