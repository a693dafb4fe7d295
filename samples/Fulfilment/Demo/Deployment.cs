using ActorPhysics.Client;
using ActorPhysics.Testing;

namespace ActorPhysics.Samples.Fulfilment.Demo;

/// <summary>The processes of the application: three nodes and a front end.</summary>
internal sealed class Deployment : IDisposable
{
    private const int Nodes = 3;
    private const string FrontEnd = "front-end";

    private readonly string[] _peerAddresses = FindAddresses(Nodes);
    private readonly string[] _clientAddresses = FindAddresses(Nodes);
    private readonly ChildProcesses _processes;
    private readonly string _folder;
    private readonly string _providerUrl;

    public Deployment(string folder, string providerUrl)
    {
        _folder = folder;
        _providerUrl = providerUrl;
        _processes = new ChildProcesses(folder);
        _processes.Environment["DOTNET_STARTUP_HOOKS"] = typeof(StartupHook).Assembly.Location;
        _processes.Environment["DOTNET_hostBuilder__reloadConfigOnChange"] = "false";
        _processes.Environment["Logging__LogLevel__Default"] = "Warning";
        _processes.Environment["Physics__Archive"] = "none";
        _processes.Environment["no_proxy"] = "127.0.0.1";
    }

    public string FrontEndUrl { get; } = $"http://{FindAddresses(1)[0]}";

    public void Start()
    {
        for (int node = 1; node <= Nodes; node++)
        {
            StartNode(node, "Fulfilment.Node");
        }

        StartFrontEnd();
    }

    /// <summary>Kills the node, and starts the second version in its place.</summary>
    public void Upgrade(int node)
    {
        _processes.Kill($"node-{node}");
        StartNode(node, "Fulfilment.NextNode");
    }

    public void RestartFrontEnd()
    {
        _processes.Kill(FrontEnd);
        StartFrontEnd();
    }

    public Task<ActorPhysicsClient> ConnectAsync(CancellationToken cancellation) =>
        ActorPhysicsClient.ConnectAsync(new ClientOptions { Nodes = [.. _clientAddresses.Select(NodeAddress.Parse)] }, cancellation);

    public void Dispose() => _processes.Dispose();

    private static string[] FindAddresses(int count) => [.. LoopbackPorts.Find(count).Select(port => $"127.0.0.1:{port}")];

    private void StartNode(int node, string program) => _processes.Start($"node-{node}", program,
    [
        "--urls=http://127.0.0.1:0",
        $"--Physics:NodeId={node}",
        $"--Physics:ClientAddress={_clientAddresses[node - 1]}",
        $"--Physics:DataDirectory={_folder}/node-{node}",
        .. _peerAddresses.Select((address, i) => $"--Physics:Nodes:{i}={address}"),
        $"--Payments:Url={_providerUrl}/",
        $"--Payments:Key={PaymentProvider.ApiKey}",
    ]);

    private void StartFrontEnd() => _processes.Start(FrontEnd, "Fulfilment.FrontEnd",
    [
        $"--urls={FrontEndUrl}",
        "--Report=Data Source=report.db",
        .. _clientAddresses.Select((address, i) => $"--Nodes:{i}={address}"),
    ]);
}
