using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using ActorPhysics.Testing;

namespace ActorPhysics.Cli.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class MonitoringTests : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-monitoring-");

    public void Dispose()
    {
        _http.Dispose();
        _folder.Delete(recursive: true);
    }

    [UnixFact]
    public async Task Without_a_quorum_a_node_is_alive_but_not_ready_and_health_fails()
    {
        await using var nodes = new NodeProcesses();
        int port = LocalCluster.FreePortRange(1);
        await File.AppendAllTextAsync(nodes.ConfigOf(1), $"\nactorphysics.http.address = \"127.0.0.1:{port}\"");
        await using var first = CliProcess.Start("node", "--config", nodes.ConfigOf(1), "--log-format", "json");
        await Task.WhenAll(first.SaysAsync("serves at"), nodes.StartAsync(2));
        await AnswersAsync(port, "readyz", HttpStatusCode.OK);
        await Eventually.HoldsAsync(async () => (await nodes.RunAsync("health")).ExitCode == 0, () => first.Text);
        Assert.Equal(1, (await nodes.RunAsync("health", "--strict", "--timeout", "60")).ExitCode);

        await nodes.KillAsync(2);

        CliResult health = await nodes.RunAsync("health", "--json", "--timeout", "60");
        Assert.Equal((1, "unhealthy"), (health.ExitCode, (string?)JsonNode.Parse(health.Output)!["health"]));
        await AnswersAsync(port, "readyz", HttpStatusCode.ServiceUnavailable);
        await AnswersAsync(port, "healthz", HttpStatusCode.OK);
        Assert.Equal(0, await first.TerminateAsync());
        Assert.All(first.Text.TrimEnd().Split('\n'), line => Assert.Matches(@"^\d{4}-\d\d-\d\dT[\d:.]+Z$", (string?)JsonNode.Parse(line)!["Timestamp"]));
    }

    [PrometheusFact]
    public async Task Prometheus_scrapes_every_node_of_a_cluster()
    {
        int port = LocalCluster.FreePortRange(5);
        string config = Path.Combine(_folder.FullName, "prometheus.yml");
        await File.WriteAllTextAsync(config, $"""
            scrape_configs:
              - job_name: actorphysics
                scrape_interval: 1s
                static_configs:
                  - targets: ["127.0.0.1:{port + 2}", "127.0.0.1:{port + 3}"]
            """);
        await using var cluster = CliProcess.Start("cluster", "--nodes", "2", "--data", _folder.FullName, "--base-port", $"{port}", "--http-port", $"{port + 2}");
        using Process prometheus = Process.Start(
            PrometheusFactAttribute.Program!,
            [$"--config.file={config}", $"--storage.tsdb.path={_folder.FullName}/tsdb", $"--web.listen-address=127.0.0.1:{port + 4}", "--log.level=error"]);
        try
        {
            await AnswersAsync(port + 4, "-/ready", HttpStatusCode.OK);
            await QueryGivesAsync(2, "count(histogram_quantile(0.99, actorphysics_fsync_duration_seconds_bucket) > 0)");
            await QueryGivesAsync(1, "sum(actorphysics_leaders{group='main'})");
        }
        finally
        {
            prometheus.Kill();
            await Task.WhenAll(prometheus.WaitForExitAsync(), cluster.TerminateAsync());
        }

        Task QueryGivesAsync(int expected, string query) => Eventually.HoldsAsync(
            async () => JsonNode.Parse(await _http.GetStringAsync($"http://127.0.0.1:{port + 4}/api/v1/query?query={Uri.EscapeDataString(query)}"))!["data"]!["result"]!
                .AsArray().Any(series => (string?)series!["value"]![1] == expected.ToString(CultureInfo.InvariantCulture)),
            () => $"{query} never gave {expected}:\n{cluster.Text}");
    }

    private Task AnswersAsync(int port, string path, HttpStatusCode expected) => Eventually.HoldsAsync(
        async () =>
        {
            try
            {
                return (await _http.GetAsync($"http://127.0.0.1:{port}/{path}")).StatusCode == expected;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        },
        () => $"/{path} never answered {expected}");
}
