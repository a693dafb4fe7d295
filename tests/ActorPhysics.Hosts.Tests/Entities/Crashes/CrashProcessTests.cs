using System.Runtime.InteropServices;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Crashes;

/// <summary>Nodes in processes of their own, which are started again whenever they have ended.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class CrashProcessTests
{
    private const string Id = "spring";
    private const int MostCrashes = 16;

    [Theory]
    [InlineData(Host.Standalone, 3, Route.Timer, Harm.Overflow, "the request Rebuild to")]
    [InlineData(Host.Akka, 1, Route.Message, Harm.Overflow, "the request Rebuild to")]
    [InlineData(Host.Standalone, 1, Route.Call, Harm.Exit, "the request Rebuild to")]
    [InlineData(Host.Standalone, 1, Route.Transaction, Harm.ThrowOnOwnThread, "the request Rebuild to")]
    [InlineData(Host.Standalone, 1, Route.Function, Harm.Overflow, "the call Publish of")]
    [InlineData(Host.Standalone, 1, Route.Consumer, Harm.Overflow, "the consumer 'index' at an event of")]
    [InlineData(Host.Standalone, 1, Route.Migration, Harm.Overflow, "the migration of")]
    public async Task Work_that_ends_the_process_is_set_aside_and_done_once_after_a_retry(Host host, int count, Route route, Harm harm, string work)
    {
        string finding = $"{work} 'catalog/{Id}' is set aside";
        await using var nodes = new Supervised(host, count, harm) { Route = route == Route.Migration ? Route.Call : route };
        await nodes.UntilDoneAsync(entities => BeginAsync(entities, route));
        if (route == Route.Migration)
        {
            nodes.Route = route;
            await nodes.KillAsync();
        }

        await nodes.UntilAsync(async _ => (await nodes.RunAsync("health")).Output.Contains(finding, StringComparison.Ordinal));
        await nodes.UntilAsync(_ => Task.FromResult(nodes.HaveLogged($"From now on {finding}")));
        await nodes.UntilAsync(async entities => await entities.Get(Catalog.Name, "other").AskAsync(new Count(1), idempotencyKey: "once") == 1);

        // A node warns of an overflow before it ends.
        await nodes.UntilAsync(_ => Task.FromResult(nodes.Crashes > 0));
        Assert.InRange(nodes.Crashes, harm == Harm.Overflow ? 1 : 2, MostCrashes);

        nodes.Choose(Harm.None);
        await nodes.UntilAsync(async _ => (await nodes.RunAsync("entities", "retry", Catalog.Name, Id)).ExitCode == 0);
        await nodes.UntilDoneAsync(entities => route == Route.Migration ? Task.CompletedTask : BeginAsync(entities, route));
        await nodes.UntilAsync(IsDoneOnceAsync);
    }

    [Theory]
    [InlineData(Route.Timer, Harm.Block)]
    [InlineData(Route.Function, Harm.Await)]
    public async Task Repeated_kills_in_a_long_call_set_nothing_aside(Route route, Harm harm)
    {
        await using var nodes = new Supervised(Host.Standalone, count: 1, harm) { Route = route };
        await nodes.UntilDoneAsync(entities => BeginAsync(entities, route));
        for (int kill = 0; kill < 5; kill++)
        {
            await nodes.UntilAsync(_ => Task.FromResult(nodes.HaveLogged(Bug.Begun) && nodes.IsSeenToWait()));
            await nodes.KillAsync();
        }

        nodes.Choose(Harm.None);
        await nodes.UntilAsync(IsDoneOnceAsync);
        Assert.False(nodes.HaveLogged("set aside"));
    }

    private static async Task<bool> IsDoneOnceAsync(EntityClient entities) => await entities.Get(Catalog.Name, Id).AskAsync(new Count(0)) == 1;

    private static Task BeginAsync(EntityClient entities, Route route) => route switch
    {
        Route.Call => entities.Get(Catalog.Name, Id).AskAsync(new Rebuild(), idempotencyKey: "begin"),
        Route.Transaction => entities.TransactAsync("begin", Id, transaction => transaction.Get(Catalog.Name, Id).AskAsync(new Rebuild())),
        _ => entities.Get(Catalog.Name, Id).AskAsync(new Plan(route), idempotencyKey: "begin"),
    };

    private sealed class Supervised : IAsyncDisposable
    {
        private readonly Host _host;
        private readonly NodeProcesses _files;
        private readonly CliProcess?[] _processes;
        private readonly string _harmFile;

        public Supervised(Host host, int count, Harm harm)
        {
            string settings = $$"""
                groups = [ { id = 1, name = config, machine = config, members = [{{string.Join(", ", Enumerable.Range(1, count))}}] } ]
                config { group = 1, report-interval = 200 ms }
                """;
            _host = host;
            _files = new NodeProcesses(count, settings, onAkka: host == Host.Akka);
            _processes = new CliProcess?[count];
            _harmFile = Choose(harm);
        }

        public Route Route { get; set; }

        public int Crashes { get; private set; }

        public string Choose(Harm harm) => _files.Write("harm", $"{harm}");

        public Task<CliResult> RunAsync(params string[] command) => _files.RunAsync([.. command, "--timeout", "3s"]);

        public bool HaveLogged(string text) => Array.TrueForAll(_processes, each => each!.Text.Contains(text, StringComparison.Ordinal));

        /// <summary>Whether the first node's work is past its start, at which a kill cannot be told from a crash.</summary>
        public bool IsSeenToWait()
        {
            string path = Directory.GetFiles(Path.Combine(_files.DataOf(1), "store"), "*.running").Single();
            return Array.TrueForAll(SlotFormat.Read(TraceFile.Read(path, SlotFormat.FileBytes), nowMs: 0), each => each.Points <= 1);
        }

        /// <summary>Repeats a request until it succeeds or is set aside.</summary>
        public Task UntilDoneAsync(Func<EntityClient, Task> request) => UntilAsync(async entities =>
            await Record.ExceptionAsync(() => request(entities)) is null or EntityException { Failure: EntityFailure.SetAside });

        /// <summary>Each crash begins a new wait, since a busy machine needs many seconds for each start.</summary>
        public async Task UntilAsync(Func<EntityClient, Task<bool>> condition)
        {
            for (bool holds = false; !holds;)
            {
                int before = Crashes;
                await Eventually.HoldsAsync(async () => (holds = await TryAsync(condition)) || Crashes > before, Describe);
                Assert.True(Crashes <= 2 * MostCrashes, Describe());
            }
        }

        public async Task KillAsync()
        {
            foreach (CliProcess process in _processes.OfType<CliProcess>())
            {
                await process.DisposeAsync();
            }

            Array.Clear(_processes);
        }

        public async ValueTask DisposeAsync()
        {
            await KillAsync();
            await _files.DisposeAsync();
        }

        private string Describe() => $"after {Crashes} crashes:\n{string.Join('\n', _processes.Select(each => each?.Text))}";

        private async Task<bool> TryAsync(Func<EntityClient, Task<bool>> condition)
        {
            await StartMissingAsync();
            try
            {
                await using ActorPhysicsClient client = await _files.ConnectAsync();
                return await condition(EntityClient.Remote(client).WithTimeout(TimeSpan.FromSeconds(3)));
            }
            catch (Exception fault) when (fault is RequestException or ClusterUnreachableException)
            {
                return false;
            }
        }

        private async Task StartMissingAsync()
        {
            string dotnet = Path.GetFullPath("../../../dotnet", RuntimeEnvironment.GetRuntimeDirectory());
            for (int i = 0; i < _processes.Length; i++)
            {
                if (_processes[i] is { ExitCode: not null } ended)
                {
                    Crashes++;
                    await ended.DisposeAsync();
                    _processes[i] = null;
                }

                _processes[i] ??=
                    CliProcess.StartOther(dotnet, typeof(CatalogNode).Assembly.Location, $"{_host}", _files.ConfigOf(i + 1), _harmFile, $"{Route}");
            }
        }
    }
}
