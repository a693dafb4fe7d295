using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static ActorPhysics.Testing.Workshop;

namespace ActorPhysics.Benchmarks.Features;

/// <summary>Every feature of entities, as one operation of a size N.</summary>
internal static class Catalog
{
    private const int Tools = 200;

    private static readonly Way[] WithoutRegion = [Way.Client, Way.Http];

    public static Feature Change { get; } = OnTool("A change, state of N KB", _ => 1, _ => new Use()) with
    {
        Prepare = EngraveAsync,
    };

    public static Feature[] All { get; } =
    [
        Change,
        new("The same with a key", _ => 1, (turn, i) => turn.AskAsync<Tool>(ToolOf(turn, i), new Use(), turn.IdOf(i)))
        {
            Prepare = EngraveAsync,
            HasKey = true,
        },
        OnTool("A handler that reads, state of N KB", _ => 0, _ => new Look()) with { Prepare = EngraveAsync },
        new("A transaction over 2 N entities", n => 2 * n, TransactAsync) { Ways = WithoutRegion },
        new("A call that sends N messages", n => 1 + n, TellAsync) { Pieces = n => n },
        new("A call that asks N entities", n => 2 + n, QuestionAsync) { Pieces = n => 2 * n },
        new("A call that sets N timers", n => 1 + n, SetTimersAsync) { Pieces = n => n },
        OnTool("A call that makes N outside calls", n => 1 + n, n => new CallOut(n)) with { Pieces = n => n },
        OnBuild("A process of 3 N calls", n => 1 + (3 * n), n => new MakeCalls(3 * n)) with { Pieces = n => 3 * n },
        new("The same with `WaitForEndAsync`", n => 1 + (3 * n), RunToEndAsync),
        OnBuild("A process with 10 N children", n => 2 + (20 * n), n => new RunChildren(10 * n)) with
        {
            Pieces = n => 10 * n,
        },
        OnBuild("The same with `each`", n => 2 + (20 * n), n => new RunChildren(10 * n, TakesEach: true)) with
        {
            Pieces = n => 10 * n,
        },
        OnBuild("One process with a list of 1,000 N children", n => 2 + (2000 * n), _ => new RunListed()) with
        {
            Prepare = (turn, _) => FeatureTable.ForEachAsync(
                turn.N, _ => turn.Entities.Get<Build>(turn.IdOf(0)).AskAsync(new ListChores(1000))),
            Pieces = n => 1000 * n,
            Ways = [Way.Client],
            Operations = _ => 1,
        },
        new("A job for 10 N entities", n => 1 + (10 * n), RunJobAsync)
        {
            Prepare = (turn, jobs) => CreateAsync(turn, batches: jobs, 10 * turn.N),
            Pieces = n => 10 * n,
        },
        Query("A page of 10 N from an index", async (parts, n) => (await parts.ReadAsync(limit: n)).Items.Count),
        Query("A sum of 10 N", (parts, _) => parts.SumAsync(_ => 1)),
        OnTool("A call that records N events", _ => 1, n => new Note(n)),
        OnTool("The same with a projection to SQLite", _ => 1, n => new Note(n)) with
        {
            Beside = ProjectAsync,
            Pieces = n => n,
        },
        new("N changes under a watch", n => n, WatchAsync),
        OnTool("A call that adds N items to a list", _ => 1, n => new Append(n)),
        new("`CreateAllAsync` of 10 N", n => 10 * n, (turn, i) => CreateAsync(turn, turn.IdOf(i), 10 * turn.N))
        {
            Ways = WithoutRegion,
        },
        new("`entities import` of 1,000 N", n => 1000 * n, ImportAsync) { Ways = [Way.Client], Operations = _ => 1 },
        new("`entities export` of 1,000 N", _ => 0, ExportAsync)
        {
            Prepare = (turn, _) => CreateAsync(turn, turn.Name, 1000 * turn.N),
            Ways = [Way.Client],
            Operations = _ => 1,
        },
        new("An erasure, with N events", _ => 1, (turn, i) => turn.AskAsync<Tool>(turn.IdOf(i), new Forget()))
        {
            Prepare = (turn, count) => FeatureTable.ForEachAsync(
                count, i => turn.Entities.Get<Tool>(turn.IdOf(i)).AskAsync(new Note(turn.N))),
        },
    ];

    private static string ToolOf(Turn turn, int number) => turn.IdOf(number % Tools);

    private static Task AskAsync(Turn turn, int number, object request) =>
        turn.AskAsync<Tool>(ToolOf(turn, number), request);

    private static Feature OnTool(string title, Func<int, int> least, Func<int, object> request) =>
        new(title, least, (turn, i) => AskAsync(turn, i, request(turn.N)));

    private static Feature OnBuild(string title, Func<int, int> least, Func<int, object> request) =>
        new(title, least, (turn, i) => turn.AskAsync<Build>(turn.IdOf(i), request(turn.N)));

    private static Feature Query(string title, Func<EntityQuery<PartState>, int, Task<int>> count)
    {
        const int Batches = 10;
        return new Feature(title, _ => 0, RunAsync)
        {
            Prepare = (turn, _) => CreateAsync(turn, Batches, 10 * turn.N),
            Ways = WithoutRegion,
            Operations = n => 1000 / n,
        };

        async Task RunAsync(Turn turn, int number)
        {
            string batch = turn.IdOf(number % Batches);
            EntityQuery<PartState> parts = turn.Entities.States<PartState>().Where(part => part.Batch == batch);
            Require(10 * turn.N, await count(parts, 10 * turn.N));
        }
    }

    private static Task EngraveAsync(Turn turn, int operations) => FeatureTable.ForEachAsync(
        Tools, i => turn.Entities.Get<Tool>(ToolOf(turn, i)).AskAsync(new Engrave(1000 * turn.N)));

    private static Task TellAsync(Turn turn, int number) =>
        AskAsync(turn, number, new Tell(Turn.Others(number, turn.N)));

    private static Task SetTimersAsync(Turn turn, int number) =>
        turn.AskAsync<Tool>(turn.IdOf(number), new SetTimers(turn.N));

    private static Task QuestionAsync(Turn turn, int number) =>
        AskAsync(turn, number, new Question(Turn.Others(number, turn.N)));

    private static Task TransactAsync(Turn turn, int number) => turn.Entities.TransactAsync(transaction =>
        Task.WhenAll(Turn.Others(number, 2 * turn.N).Select(id => transaction.Get<Tool>(id).AskAsync(new Use()))));

    private static async Task RunToEndAsync(Turn turn, int number)
    {
        await turn.AskAsync<Build>(turn.IdOf(number), new MakeCalls(3 * turn.N));
        Require(3 * turn.N, (await turn.Entities.States<BuildState>().WaitForEndAsync(turn.IdOf(number))).Answers);
    }

    private static Task RunJobAsync(Turn turn, int number) =>
        turn.AskAsync<Recall>(turn.IdOf(number), new StartJob<Inspect>(new Inspect(turn.IdOf(number))));

    private static async Task WatchAsync(Turn turn, int number)
    {
        Task seen = turn.Entities.States<ToolState>().WaitUntilAsync(turn.IdOf(number), tool => tool.Uses == turn.N);
        for (int i = 0; i < turn.N; i++)
        {
            await turn.AskAsync<Tool>(turn.IdOf(number), new Use());
        }

        await seen;
    }

    private static Task CreateAsync(Turn turn, int batches, int count) =>
        FeatureTable.ForEachAsync(batches, batch => CreateAsync(turn, turn.IdOf(batch), count));

    private static Task CreateAsync(Turn turn, string batch, int count) => turn.Entities.States<PartState>()
        .CreateAllAsync(
            Enumerable.Range(0, count).Select(number => new PartState { Batch = batch, Number = number }),
            part => $"{batch}-{part.Number}");

    private static Task ProjectAsync(WebCluster cluster, CancellationToken cancellation)
    {
        string file = Path.Combine(cluster.Folder.FullName, "notes.db");
        var projection = new SqlProjection<Noted>
        {
            Database = SqliteFactory.Instance.CreateDataSource($"Data Source={file}"),
            Reset = "create table notes (id text, number integer)",
            IgnoresErasures = true,
            Apply = async (note, sql) =>
                Count(await sql.ExecuteAsync($"insert into notes values ({note.Id}, {note.Number})")),
        };
        HostApplicationBuilder host = Host.CreateEmptyApplicationBuilder(settings: null);
        host.Services.AddSingleton(cluster.Entities).AddSqlProjection(Tool.Name, "notes", projection);
        return host.Build().RunAsync(cancellation);
    }

    private static async Task ImportAsync(Turn turn, int number)
    {
        string file = Path.Combine(turn.Cluster.Folder.FullName, "parts.jsonl");
        await File.WriteAllLinesAsync(file, Enumerable.Range(0, 1000 * turn.N).Select(place =>
            $$$"""{"type":"part","id":"{{{turn.IdOf(place)}}}","state":{"batch":"{{{turn.Name}}}"}}"""));
        await turn.Cluster.RunToolAsync("entities", "import", file);
    }

    private static async Task ExportAsync(Turn turn, int number)
    {
        string lines = await turn.Cluster.RunToolAsync("entities", "export", Part.Name, "--prefix", $"{turn.Name}-");
        Require(1000 * turn.N, lines.AsSpan().Count('\n'));
    }

    private static void Require(int expected, int actual)
    {
        if (expected != actual)
        {
            throw new InvalidOperationException($"The operation has counted {actual}, and should count {expected}.");
        }
    }
}
