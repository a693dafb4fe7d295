using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Hosting.Tests.Transport;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Testing;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Emit;

namespace ActorPhysics.Hosts.Tests.Template;

/// <summary>The template's program as processes, with the settings of its manifests. Only addresses and paths are replaced.</summary>
internal sealed partial class TemplateService : IAsyncDisposable
{
    public const string Dependencies = "ActorPhysics.Hosts.Tests.deps.json";

    private const int WebPort = 8080;
    private const int MaxNodes = 4;
    private const int DownedExitCode = 255;

    private static readonly int[] PodPorts = [WebPort, 4053, 7101, 9100];
    private static readonly Lazy<string> Program = new(() => Compile("TemplateService", source => source));

    private readonly CertificateMaker _certificates = new();
    private readonly int[] _ports = LoopbackPorts.Find(MaxNodes * PodPorts.Length);
    private readonly Dictionary<int, CliProcess> _nodes = [];
    private readonly Dictionary<int, string[]> _commandLines = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public TemplateService()
    {
        File.WriteAllText($"{Folder}/backup.keys", $"bank-1 {Convert.ToBase64String(new byte[32])}\n");
        foreach (Match certificate in Certificates().Matches(File.ReadAllText(PathOf("certificates.yaml")).Replace("node-3.bank", "node-3.bank, node-4.bank", StringComparison.Ordinal)))
        {
            TlsOptions files = _certificates.Issue(certificate.Groups["name"].Value, certificate.Groups["names"].Value.Split(", "));
            string secret = Directory.CreateDirectory($"{Folder}/tls/{certificate.Groups["name"]}").FullName;
            File.Copy(files.CertificatePath, $"{secret}/tls.crt");
            File.Copy(files.KeyPath!, $"{secret}/tls.key");
            File.Copy(files.AuthorityPath, $"{secret}/ca.crt");
        }
    }

    public static string ProgramPath => Program.Value;

    public string Folder => _certificates.Folder;

    public string Logs => string.Join('\n', _nodes.Select(node => $"node {node.Key}:\n{node.Value.Text}"));

    public static string PathOf(string file) => Path.Combine(AppContext.BaseDirectory, "Template", file);

    public string AddressOf(int node, int podPort) => $"127.0.0.1:{_ports[(Array.IndexOf(PodPorts, podPort) * MaxNodes) + node - 1]}";

    /// <summary>A file of the folder <c>deploy</c>, as it applies on this machine.</summary>
    public string Localize(string file, int node = 1) => Addresses()
        .Replace(File.ReadAllText(PathOf(file)), found => AddressOf(found.Groups["pod"].Success ? found.Groups["pod"].Value[0] - '0' : node, int.Parse(found.Groups["port"].Value, provider: null)))
        .Replace("/tls/", $"{Folder}/tls/", StringComparison.Ordinal)
        .Replace("/keys/", $"{Folder}/", StringComparison.Ordinal);

    public CliProcess StartOnEmptyDisk(int node, params string[] arguments)
    {
        string disk = Directory.CreateDirectory($"{Folder}/{Guid.NewGuid():n}").FullName, tool = Path.Combine(AppContext.BaseDirectory, "actorphysics");
        _commandLines[node] =
        [
            .. EnvironmentOf(node), $"Physics__NodeId={node}", $"Physics__DataDirectory={disk}/node", "Logging__LogLevel__Default=Warning",
            "Physics__NeedsAuthorization=false", "Physics__Archive=none",
            Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../../dotnet"), "exec", "--runtimeconfig", $"{tool}.runtimeconfig.json",
            "--depsfile", Path.Combine(AppContext.BaseDirectory, Dependencies),
            Program.Value, "--contentRoot", PathOf(""), "--urls", $"http://{AddressOf(node, WebPort)}", .. arguments,
        ];
        _nodes.Add(node, CliProcess.StartOther("env", _commandLines[node]));
        return _nodes[node];
    }

    public ValueTask KillAsync(int node) => _nodes.Remove(node, out CliProcess? process) ? process.DisposeAsync() : throw new InvalidOperationException($"Node {node} does not run.");

    /// <summary>Stops a node in order, and starts another build on its disk.</summary>
    public async Task DeployAsync(int node, string program)
    {
        await _nodes[node].TerminateAsync();
        await KillAsync(node);
        _commandLines[node][Array.IndexOf(_commandLines[node], "--contentRoot") - 1] = program;
        _nodes.Add(node, CliProcess.StartOther("env", _commandLines[node]));
    }

    /// <summary>Runs <c>actorphysics</c> as in a pod.</summary>
    public Task<CliResult> RunAsync(params string[] command) => Cli.Tests.Cli.RunThroughAsync(["env", .. EnvironmentOf(1)], command);

    /// <summary>Null unless the node answers with success.</summary>
    public async Task<string?> TryAsync(int node, string path, object? body = null, string? idempotencyKey = null)
    {
        try
        {
            string url = $"http://{AddressOf(node, WebPort)}{path}";
            using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, url);
            request.Content = body is null ? null : JsonContent.Create(body);
            if (idempotencyKey is not null)
            {
                request.Headers.Add("Idempotency-Key", idempotencyKey);
            }

            using HttpResponseMessage response = await _http.SendAsync(request);
            return response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync() : null;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>Asks seldom, so that the nodes get the processor. One call at a time.</summary>
    public async Task UntilAsync(Func<Task<bool>> condition, Func<string>? complaint = null)
    {
        using var deadline = new CancellationTokenSource(Cli.Tests.Cli.Patience);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (!await condition() && await pace.WaitForNextTickAsync(CancellationToken.None))
        {
            if (deadline.IsCancellationRequested)
            {
                Assert.Fail($"{complaint?.Invoke()}\n{Logs}");
            }

            await RestartDownedNodesAsync();
        }
    }

    public async Task<long> BalanceAsync(int node, string account)
    {
        string? state = null;
        await UntilAsync(async () => (state = await TryAsync(node, $"/accounts/{account}")) is not null);
        return (long)JsonNode.Parse(state!)!["cents"]!;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.Values.Select(node => node.DisposeAsync().AsTask()));
        _http.Dispose();
        _certificates.Dispose();
    }

    /// <summary>Builds the template with an edit of its sources, beside the tests, whose libraries it uses.</summary>
    public static string Compile(string name, Func<string, string> edit)
    {
        string[] implicitUsings = ["AspNetCore.Builder", "AspNetCore.Http", "Extensions.Configuration", "Extensions.DependencyInjection", "Extensions.Hosting", "Extensions.Logging"];
        string usings = string.Concat(implicitUsings.Select(each => $"global using Microsoft.{each};"));
        Compilation sources = MachineSource.Compile([usings, .. Directory.GetFiles(PathOf(""), "*.cs").Select(File.ReadAllText).Select(edit)]);
        string path = Path.Combine(AppContext.BaseDirectory, $"{name}.dll");
        EmitResult result = sources.WithAssemblyName(name).WithOptions(sources.Options.WithOutputKind(OutputKind.ConsoleApplication)).Emit(path);
        Assert.True(result.Success, string.Join<Diagnostic>('\n', result.Diagnostics));
        return path;
    }

    /// <summary>As Kubernetes does. The resolver ends a node that has been without a majority for 20 s; any other end is a failure.</summary>
    private async Task RestartDownedNodesAsync()
    {
        foreach ((int node, CliProcess ended) in _nodes.Where(each => each.Value.ExitCode is not null).ToArray())
        {
            Assert.True(ended.ExitCode == DownedExitCode, $"node {node} ended with {ended.ExitCode}:\n{ended.Text}");
            await ended.DisposeAsync();
            _nodes[node] = CliProcess.StartOther("env", _commandLines[node]);
        }
    }

    private IEnumerable<string> EnvironmentOf(int node) => Variables().Matches(Localize("kubernetes.yaml", node)).Select(found => $"{found.Groups["name"]}={found.Groups["value"]}");

    [GeneratedRegex(@"(bank-(?<pod>\d)\.bank-nodes[^:]*|0\.0\.0\.0):(?<port>\d+)", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex Addresses();

    [GeneratedRegex("""name: (?<name>Physics__\w+), value: "?(?<value>.*?)"? }|(?<name>ACTORPHYSICS_\w+): (?<value>.*)""", RegexOptions.None, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex Variables();

    [GeneratedRegex(@"secretName: bank-(?<name>\w+)-tls[^\[]*\[(?<names>.*)\]", RegexOptions.None, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex Certificates();
}
