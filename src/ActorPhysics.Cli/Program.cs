using System.CommandLine;
using ActorPhysics.Cli;
using ActorPhysics.Cli.Causal;
using ActorPhysics.Cli.Commands;
using ActorPhysics.Hosting.Nodes;

// Completions of sockets run on the thread that saw them: measured, each hop between threads costs more than an fsync. It must be set
// before the first socket exists.
Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");

using IDisposable? traces = TraceExport.StartIfConfigured();
var root = new RootCommand(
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

    Exit codes: 0 done; 1 the answer is no (missing key, mismatch, refused, audit failed); 2 wrong command line or configuration (64 with check, where 2 is undecided);
    3 the node could not start; 4 no node answered, or the outcome is unknown; 5 the journal failed while the node ran.
    """);
// To describe all of them takes longer than a node that starts again should need for its command line.
IEnumerable<Command> commands = args is [NodeCommand.Name, ..] ? [NodeCommand.Create()] :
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
    VerifyCommand.Create(),
    KeysCommand.Create(),
    QuarantineCommand.Create(),
    AcceptCommand.Create(),
    EntitiesCommand.Create(),
    OutboxCommand.Create(),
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
foreach (Command command in commands)
{
    root.Add(command);
}

return await Failures.GuardAsync(RunAsync, UsageCodeOf(args.FirstOrDefault())).ConfigureAwait(false);

Task<int> RunAsync()
{
    ParseResult parsed = ResponseFiles.Parse(root, args);

    // The command's name may have come from a response file.
    string command = parsed.CommandResult.Command.Name;
    int usage = UsageCodeOf(command);
    var invocation = new InvocationConfiguration { EnableDefaultExceptionHandler = false };
    if (command is NodeCommand.Name or ClusterCommand.Name)
    {
        // They handle signals themselves. The parser's handler would end them after two seconds, before an orderly stop.
        invocation.ProcessTerminationTimeout = null;
    }

    return ArgumentChecks.ErrorsOf(parsed, args) is { Count: > 0 } errors
        ? Task.FromResult(Failures.ReportUsage(errors, usage))
        : Failures.GuardAsync(() => parsed.InvokeAsync(invocation), usage);
}

static int UsageCodeOf(string? command) => command == CheckCommand.Name ? CheckCommand.Misused : ExitCodes.Usage;
