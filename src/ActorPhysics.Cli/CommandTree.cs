using System.CommandLine;
using ActorPhysics.Cli.Causal;
using ActorPhysics.Cli.Commands;
using ActorPhysics.Nodes;

namespace ActorPhysics.Cli;

/// <summary>Parses a command line and runs its command.</summary>
internal static class CommandTree
{
    private const string Description =
        """
        ActorPhysics: replicated state machines with proofs.

        Examples:
          actorphysics cluster --nodes 3 --data ./data --base-port 7101
          actorphysics put greeting hello --nodes 127.0.0.1:7101
          actorphysics get greeting --level follower --nodes 127.0.0.1:7102
          actorphysics status --json --nodes 127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103
          actorphysics members 1 replace n2 --with n4 --nodes 127.0.0.1:7101
          actorphysics spaces create orders --shards 8 --nodes 127.0.0.1:7101
          actorphysics put invoice-17 paid --space orders --nodes 127.0.0.1:7101
          actorphysics split orders --into 64 --nodes 127.0.0.1:7101
          actorphysics transactions --in-doubt --nodes 127.0.0.1:7101
          actorphysics outbox --dead --nodes 127.0.0.1:7101
          actorphysics bench write --clients 64 --seconds 10 --nodes 127.0.0.1:7101
          actorphysics simulate --minutes 5
          actorphysics history ./data/n1 ./data/n2 ./data/n3
          actorphysics check --model register history.jsonl

        Exit codes: 0 done; 1 the answer is no (missing key, mismatch, refused, audit failed);
        2 wrong command line or configuration (64 with check, where 2 is undecided); 3 the node could not start;
        4 no node answered, or the outcome is unknown; 5 the journal failed while the node ran.
        """;

    /// <param name="handlesSignals">Whether Ctrl-C and SIGTERM cancel the command. A caller that shares its process passes false.</param>
    /// <returns>The exit code.</returns>
    public static Task<int> RunAsync(string[] arguments, bool handlesSignals, CancellationToken cancellation) =>
        Failures.GuardAsync(() => ParseAndRunAsync(arguments, handlesSignals, cancellation), UsageCodeOf(arguments.FirstOrDefault()));

    private static Task<int> ParseAndRunAsync(string[] arguments, bool handlesSignals, CancellationToken cancellation)
    {
        var root = new RootCommand(Description);

        // Building all commands would slow the restart of a node.
        foreach (Command each in arguments is [NodeCommand.Name, ..] ? [NodeCommand.Create()] : AllCommands())
        {
            root.Add(each);
        }

        ParseResult parsed = ResponseFiles.Parse(root, arguments);

        // The command's name may have come from a response file.
        string command = parsed.CommandResult.Command.Name;
        int usage = UsageCodeOf(command);
        var invocation = new InvocationConfiguration { EnableDefaultExceptionHandler = false };

        // Nodes handle signals themselves. The parser's handler would end them after two seconds, before an orderly stop.
        if (!handlesSignals || command is NodeCommand.Name or ClusterCommand.Name)
        {
            invocation.ProcessTerminationTimeout = null;
        }

        return ArgumentChecks.ErrorsOf(parsed, arguments) is { Count: > 0 } errors
            ? Task.FromResult(Failures.ReportUsage(errors, usage))
            : Failures.GuardAsync(() => parsed.InvokeAsync(invocation, cancellation), usage);
    }

    private static int UsageCodeOf(string? command) => command == CheckCommand.Name ? CheckCommand.Misused : ExitCodes.Usage;

    private static Command[] AllCommands() =>
    [
        NodeCommand.Create(),
        ClusterCommand.Create(),
        KeyCommands.Put(),
        KeyCommands.Get(),
        ListCommand.Create(),
        KeyCommands.Delete(),
        KeyCommands.CompareAndSet(),
        CausalCommands.Update(),
        FateCommand.Create(),
        AppendCommand.Create(),
        ConsumeCommand.Create(),
        StreamsCommand.Create(),
        StatusCommand.Create(),
        HealthCommand.Create(),
        DiagnoseCommand.Create(),
        DescribeCommand.Create(),
        TransferCommand.Create(),
        MembersCommand.Create(),
        RecoverCommand.Create(),
        BackupCommands.CreateBackup(),
        BackupCommands.CreateRestore(),
        ArchiveCommand.Create(),
        VerifyCommand.Create(),
        KeysCommand.Create(),
        QuarantineCommand.Create(),
        AcceptCommand.Create(),
        EntitiesCommand.Create(),
        OutboxCommand.Create(),
        WaitingCommand.Create(),
        NodesCommand.Create(),
        NodesCommand.CreateDrain(),
        SpacesCommand.Create(),
        SpacesCommand.CreateShards(),
        ReshardCommands.CreateSplit(),
        ReshardCommands.CreateMerge(),
        ReshardCommands.CreateMove(),
        TransactionsCommand.Create(),
        HistoryCommand.Create(),
        BenchCommand.Create(),
        SimulateCommand.Create(),
        CheckCommand.Create(),
        ExploreCommand.Create(),
    ];
}
