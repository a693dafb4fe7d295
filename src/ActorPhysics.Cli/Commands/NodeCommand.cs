using System.CommandLine;
using System.Runtime.InteropServices;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Http;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Cli.Commands;

/// <summary>Runs one node until it is told to stop.</summary>
internal static class NodeCommand
{
    public const string Name = "node";

    public static Command Create()
    {
        var config = new Option<string>("--config", "-c") { Description = "The node's HOCON file.", Required = true };
        var untilInputEnds = new Option<bool>("--until-input-ends") { Description = "Stop when standard input ends: for a parent process." };
        var verbosity = new Option<LogLevel>("--log-level") { Description = "The minimum log level.", DefaultValueFactory = _ => LogLevel.Information };
        Option<LogFormat> format = NodeLogging.FormatOption();
        var host = new Option<NodeHost>("--host") { Description = "A standalone node (the default) or an Akka.NET actor system." };
        var command = new Command(Name, "Run one node. Example: actorphysics node --config hocon/local-1.conf") { config, untilInputEnds, verbosity, format, host };
        command.SetAction((parsed, _) => RunAsync(
            NodeHosts.Require(parsed.GetValue(host)), parsed.GetValue(config)!, parsed.GetValue(untilInputEnds), parsed.GetValue(verbosity), parsed.GetValue(format)));
        return command;
    }

    private static async Task<int> RunAsync(NodeHost host, string path, bool untilInputEnds, LogLevel verbosity, LogFormat format)
    {
        if (host == NodeHost.Standalone)
        {
            StartingMemory.Reserve();
        }

        using ILoggerFactory loggers = LoggerFactory.Create(logging => NodeLogging.AddConsole(logging.SetMinimumLevel(verbosity), format));
        var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using PosixSignalRegistration interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using PosixSignalRegistration terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using PosixSignalRegistration hungUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, Stop);
        if (untilInputEnds)
        {
            _ = WatchInputAsync(stop);
        }

#if WITH_AKKA
        if (host == NodeHost.Akka)
        {
            return await AkkaNode.RunAsync(path, loggers, format, stop.Task).ConfigureAwait(false);
        }
#endif

        NodeOptions options = NodeOptions.Load(path);
        InlineCompletions.DisableForRemoteArchive(options);
        await using MonitoringEndpoint? http = await MonitoringEndpoint.StartAsync(options, loggers).ConfigureAwait(false);
        await using var node = new Node(options, Bench.Counter.AddTo(StateMachineRegistry.WithBuiltIns(), options), loggers);
        await node.StartAsync().ConfigureAwait(false);
        http?.Watch(node);
        NodeLogging.Announce($"node {options.OwnNode.Name} serves at {node.Address}", format);
        _ = StartingMemory.ReleaseAsync();
        await Task.WhenAny(stop.Task, node.Completion).ConfigureAwait(false);
        if (node.Completion.Exception?.InnerException is { } fault)
        {
            Console.Error.WriteLine($"error: {fault.Message}");
            return fault is JournalFaultException ? ExitCodes.JournalFailed : ExitCodes.Failed;
        }

        await node.StopAsync().ConfigureAwait(false);
        return ExitCodes.Done;

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.TrySetResult();
        }
    }

    private static async Task WatchInputAsync(TaskCompletionSource stop)
    {
        using Stream input = Console.OpenStandardInput();
        var buffer = new byte[64];
        while (await input.ReadAsync(buffer).ConfigureAwait(false) > 0)
        {
            // Whatever is said is not for us; only the end counts.
        }

        stop.TrySetResult();
    }
}
