using System.Collections.Immutable;
using System.CommandLine;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;
using NodeReport = ActorPhysics.Client.NodeReport;

namespace ActorPhysics.Cli.Commands;

/// <summary>Runs a whole cluster on this machine, one process per node, for development and for trying crashes out.</summary>
internal static class ClusterCommand
{
    public const string Name = "cluster";

    public static Command Create()
    {
        var nodes = new Option<int>("--nodes") { Description = "How many nodes.", DefaultValueFactory = _ => 3 };
        var data = new Option<string>("--data") { Description = "The parent folder of the nodes' data folders.", DefaultValueFactory = _ => "data" };
        var basePort = new Option<int>("--base-port") { Description = "The first node's port; the others follow.", DefaultValueFactory = _ => 7101 };
        var config = new Option<string?>("--config") { Description = "A HOCON file that the nodes' configurations include, to change settings." };
        var restart = new Option<bool>("--restart") { Description = "Restart a node when its process dies.", DefaultValueFactory = _ => true };
        var spaces = new Option<bool>("--spaces") { Description = "Run a config group, which spaces need.", DefaultValueFactory = _ => true };
        var httpPort = new Option<int?>("--http-port") { Description = "Serve the dashboard, /healthz, /readyz and /metrics: the first node's port; the others follow." };
        Option<LogFormat> format = NodeLogging.FormatOption();
        var host = new Option<NodeHost?>("--host") { Description = "Standalone nodes or Akka.NET actor systems. By default what --data holds, else standalone." };
        var journal = new Option<string?>("--journal") { Description = "With --host akka: SQLite or the write-ahead log. By default what --data holds, else sql." };
        journal.AcceptOnlyFromAmong("sql", "wal");
        var model = new Option<string?>("--failure-model") { Description = "Of the main group. Byzantine needs 4 nodes or more, and makes keys. By default what --data holds, else crash-recovery." };
        model.AcceptOnlyFromAmong(LocalByzantineFiles.DefaultModel, LocalByzantineFiles.Model);
        var command = new Command(
            Name,
            "Start node processes on loopback, print a line when they are ready, stop them on Ctrl-C. Example: actorphysics cluster --nodes 3 --data ./data --base-port 7101")
        {
            nodes, model, data, basePort, config, restart, spaces, httpPort, format, host, journal,
        };
        command.SetAction((parsed, _) => RunAsync(
            parsed.GetValue(nodes), parsed.GetValue(model), parsed.GetValue(data)!, parsed.GetValue(basePort), parsed.GetValue(config), parsed.GetValue(restart), parsed.GetValue(spaces),
            parsed.GetValue(httpPort), parsed.GetValue(format), LocalAkkaFiles.HostOf(parsed.GetValue(data)!, parsed.GetValue(host)), parsed.GetValue(journal)));
        return command;
    }

    private static async Task<int> RunAsync(
        int count, string? model, string data, int basePort, string? config, bool restart, bool withSpaces, int? httpPort, LogFormat format, NodeHost host, string? journal)
    {
        if (journal is not null && host != NodeHost.Akka)
        {
            throw new ArgumentException("--journal needs --host akka; standalone nodes have the setting journal.kind");
        }

        if (count is < 1 or > 15 || basePort < 1 || basePort + count - 1 > ushort.MaxValue)
        {
            throw new ArgumentException("a local cluster has 1 to 15 nodes, on ports up to 65535");
        }

        if (httpPort is { } first && (first < 1 || first > ushort.MaxValue - count + 1 || Math.Abs(first - basePort) < count))
        {
            throw new ArgumentException($"--http-port needs {count} ports between 1 and 65535, apart from those of --base-port");
        }

        var stop = new CancellationTokenSource();
        using PosixSignalRegistration interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using PosixSignalRegistration terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using PosixSignalRegistration hungUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Stop);
        LocalByzantineFiles.Prepare(data, count, model);
        Directory.CreateDirectory(data);
        string? token = httpPort is null ? null : RandomNumberGenerator.GetHexString(32, lowercase: true);
        string[] files =
            LocalClusterFiles.Write(Path.GetFullPath(data), count, basePort, config, withSpaces, httpPort, token);
        if (token is not null)
        {
            await Console.Error.WriteLineAsync(
                $"dashboard: http://127.0.0.1:{httpPort}/?token={token}",
                CancellationToken.None)
                .ConfigureAwait(false);
        }

        if (host == NodeHost.Akka)
        {
            LocalAkkaFiles.Extend(Path.GetFullPath(data), files, basePort, httpPort, journal);
        }

        NodeProgram[] processes = [.. files.Select((file, index) => new NodeProgram($"n{index + 1}", file, restart, format: format) { Host = host })];
        Task<int>[] running = [.. processes.Select(process => process.RunAsync(stop.Token))];
        ImmutableArray<NodeAddress> addresses = [.. Enumerable.Range(0, count).Select(index => new NodeAddress("127.0.0.1", basePort + index))];
        Task ready = AnnounceAsync(addresses, LocalByzantineFiles.FlagsOf(data), stop.Token);
        Task<int> firstEnd = await Task.WhenAny(running).ConfigureAwait(false);
        int code = await firstEnd.ConfigureAwait(false);
        await stop.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(running).ConfigureAwait(false);
        await ready.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return code;

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }

    private static async Task AnnounceAsync(ImmutableArray<NodeAddress> addresses, string flags, CancellationToken cancellation)
    {
        string list = string.Join(",", addresses);
        while (!cancellation.IsCancellationRequested)
        {
            if (await IsReadyAsync(addresses, cancellation).ConfigureAwait(false))
            {
                Console.WriteLine($"ready: --nodes {list}{flags}");
                return;
            }

            await Task.Delay(100, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Whether every group has a leader and, where there is a config group, that knows every node.</summary>
    private static async Task<bool> IsReadyAsync(ImmutableArray<NodeAddress> addresses, CancellationToken cancellation)
    {
        try
        {
            await using ActorPhysicsClient client = await ActorPhysicsClient.ConnectAsync(new ClientOptions { Nodes = addresses, Name = "cluster" }, cancellation).ConfigureAwait(false);
            ImmutableArray<NodeReport> reports = await client.StatusAsync(cancellation: cancellation).ConfigureAwait(false);
            IEnumerable<GroupStatus> groups = reports.Where(report => report.Status is not null).SelectMany(report => report.Status!.Groups);
            return reports.All(report => report.Status is not null)
                && await KnowsAllNodesAsync(client, reports, cancellation).ConfigureAwait(false)
                && groups.GroupBy(group => group.Group).All(group => group.Any(status => status.Replicas.Any(replica => replica.IsLocal && replica.Role == ReplicaRole.Leader)));
        }
        catch (ClusterUnreachableException)
        {
            return false;
        }
    }

    private static async Task<bool> KnowsAllNodesAsync(ActorPhysicsClient client, ImmutableArray<NodeReport> reports, CancellationToken cancellation)
    {
        if (reports.All(report => report.Status is not { } status || status.ConfigGroup == default))
        {
            return true;
        }

        try
        {
            ImmutableArray<NodeAnswer> known = await new ControlClient(client).NodesAsync(cancellation).ConfigureAwait(false);
            return reports.All(report => known.Any(answer => answer.Node.Node == report.Status?.Node && answer.Node.AbsentSince is null));
        }
        catch (RequestException)
        {
            return false;
        }
    }
}
