using System.CommandLine;
using System.Text.Json;
using ActorPhysics.Samples.Banking;
using Spectre.Console;

const int BadFile = 2;

var seconds = new Option<double>("--seconds") { Description = "How long money is transferred.", DefaultValueFactory = _ => 20 };
var minutes = new Option<double?>("--minutes") { Description = "The same in minutes, for a long run." };
var file = new Option<string?>("--file") { Description = "A CSV file of further transfers, with the columns from, to, amount and reference. Results go to FILE.reconciled.csv." };
var clients = new Option<int>("--clients") { Description = "How many tellers transfer at the same time.", DefaultValueFactory = _ => 64 };
var accounts = new Option<int>("--accounts") { Description = "How many accounts there are.", DefaultValueFactory = _ => 1_000 };
var seed = new Option<int>("--seed") { Description = "Decides which transfers are ordered.", DefaultValueFactory = _ => 1 };
var keep = new Option<string?>("--keep")
{
    Description = "A new or empty folder for the nodes' data, which is then kept; otherwise a temporary one is used.",
};
var host = new Option<string>("--host")
{
    Description = "Where the bank runs: akka-processes (three Akka.NET cluster processes), akka (three actor systems in this process), or standalone (three node processes without Akka.NET).",
    DefaultValueFactory = _ => "akka-processes",
};
var journal = new Option<string>("--journal") { Description = "The journal plugin on Akka.NET: sql (SQLite) or wal (the write-ahead log).", DefaultValueFactory = _ => "sql" };
var compare = new Option<bool>("--compare") { Description = "Measures standalone nodes and akka one after the other, with all accounts in one group and without faults, and gives the ratio." };
var dashboard = new Option<bool>("--dashboard") { Description = "Serve the dashboard on a free loopback port during the run, and print its address." };
var vault = new Option<int?>("--vault") { Description = "Runs only this vault's Akka.NET actor system, 1 to 3, until it is stopped; --keep names its folder, which may be in use again." };
var ports = new Option<int[]>("--ports") { Description = "With --vault: the ports of the three vaults, the tellers and the payment service, instead of those of hocon/akka-bank.conf.", AllowMultipleArgumentsPerToken = true };
var root = new RootCommand(
    "A bank whose accounts are spread over many groups. Its nodes are killed (standalone ones also paused and cut off), and its payment service is killed, while money is transferred and paid out; then it is audited. "
    + "Exit code 0: the books are in order.")
{
    seconds, minutes, file, clients, accounts, seed, keep, host, journal, compare, dashboard, vault, ports,
};
Require(seconds, value => value is >= 1 and <= 3600, "--seconds is 1 to 3600");
Require(minutes, value => value is null or (> 0 and <= 1440), "--minutes is more than 0, and 1440 at most");
Require(clients, value => value is >= 1 and <= 4096, "--clients is 1 to 4096");
Require(accounts, value => value is >= 2 and <= 10_000, "--accounts is 2 to 10000");
Require(host, value => KindOf(value) is not null, "--host is standalone, akka or akka-processes");
Require(journal, value => value is "sql" or "wal", "--journal is sql or wal");
Require(vault, value => value is null or >= 1 and <= 3, "--vault is 1 to 3");
root.Validators.Add(result =>
{
    if (result.GetValue(vault) is null && result.GetValue(keep) is { } folder && Directory.Exists(folder) && !IsEmpty(folder))
    {
        result.AddError("the folder of --keep is not empty");
    }

    if (result.GetValue(dashboard) && (result.GetValue(compare) || result.GetValue(vault) is not null))
    {
        result.AddError("--dashboard cannot be combined with --compare or --vault");
    }
});
root.SetAction(async (parsed, _) =>
{
    BankHostKind kind = KindOf(parsed.GetValue(host))!.Value;
    if (parsed.GetValue(vault) is { } single)
    {
        await AkkaVaults.RunAsync(single, parsed.GetValue(keep) ?? ".", parsed.GetValue(ports) ?? [], parsed.GetValue(journal)!);
        return 0;
    }

    if (await ReadTransfersAsync(parsed.GetValue(file)) is not { } transfers)
    {
        return BadFile;
    }

    var plan = new DemonstrationPlan(
        TimeSpan.FromSeconds(parsed.GetValue(minutes) is { } wanted ? wanted * 60 : parsed.GetValue(seconds)),
        parsed.GetValue(clients), parsed.GetValue(accounts), parsed.GetValue(seed), parsed.GetValue(file))
    {
        Transfers = transfers,
        Journal = parsed.GetValue(journal)!,
    };
    return await RunAsync(parsed.GetValue(keep), folder => parsed.GetValue(compare) ? Comparison.RunAsync(plan, folder) : DemonstrateAsync(plan, kind, folder, parsed.GetValue(dashboard)));
});
root.Subcommands.Add(BenchCommand());
root.Subcommands.Add(GenerateCommand());
root.Subcommands.Add(ValidateCommand());
root.Subcommands.Add(PaymentCommand());
root.Subcommands.Add(NodeCommand());
if (Console.IsOutputRedirected)
{
    // No escape codes and no wrapped lines in a pipe or a file.
    AnsiConsole.Profile.Capabilities.Ansi = false;
    AnsiConsole.Profile.Capabilities.ColorSystem = ColorSystem.NoColors;
    AnsiConsole.Profile.Width = 4096;
}

ParseResult commandLine;
try
{
    commandLine = root.Parse(args);
}
catch (InvalidOperationException invalid)
{
    // Thrown when a validator reads an option whose text does not convert to its type.
    Console.Error.WriteLine($"error: {invalid.Message}");
    return 1;
}

return await commandLine.InvokeAsync();

static async Task<TransferFile?> ReadTransfersAsync(string? path)
{
    try
    {
        return path is null ? TransferFile.Empty : await TransferFile.ReadAsync(path);
    }
    catch (Exception failure) when (failure is InvalidDataException or IOException or UnauthorizedAccessException or ArgumentException)
    {
        Console.Error.WriteLine($"error: {path}: {failure.Message}");
        return null;
    }
}

Command BenchCommand()
{
    var warmUp = new Option<double>("--warmup") { Description = "How long to run before measuring, in seconds.", DefaultValueFactory = _ => 10 };
    Require(warmUp, value => value is >= 0 and <= 3600, "--warmup is 0 to 3600");
    var command = new Command("bench", "Measure transfers in one group, without faults, and print one JSON line.") { host, journal, clients, accounts, seconds, warmUp };
    command.SetAction((parsed, _) => RunAsync(keep: null, async folder =>
    {
        var plan = new DemonstrationPlan(TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(clients), parsed.GetValue(accounts), Seed: 1, File: null);
        await using IBankHost bank = await Hosts.OpenAsync(KindOf(parsed.GetValue(host))!.Value, folder, parsed.GetValue(journal)!, isOneGroup: true);
        Measurement measured = await new Demonstration(plan).MeasureAsync(bank, TimeSpan.FromSeconds(parsed.GetValue(warmUp)));
        Console.WriteLine(JsonSerializer.Serialize(measured, JsonSerializerOptions.Web));
        return measured.Operations > 0 ? 0 : 1;
    }));
    return command;
}

static Command ValidateCommand()
{
    var file = new Argument<string>("file") { Description = "A CSV file of transfers." };
    var command = new Command("validate", "Print the transfers of a file as the bank understands them, without executing them.") { file };
    command.SetAction(async (parsed, _) =>
    {
        TransferFile? transfers = await ReadTransfersAsync(parsed.GetValue(file));
        Console.Write(transfers?.ToCsv());
        return transfers is null ? BadFile : 0;
    });
    return command;
}

static Command GenerateCommand()
{
    var transfers = new Option<int>("--transfers") { Description = "The number of transfers.", DefaultValueFactory = _ => 100_000 };
    var accounts = new Option<int>("--accounts") { Description = "The number of accounts.", DefaultValueFactory = _ => 1_000 };
    var seed = new Option<int>("--seed") { Description = "The random seed.", DefaultValueFactory = _ => 1 };
    Require(accounts, value => value >= 2, "--accounts must be at least 2");
    var command = new Command("generate", "Write a file of transfers to standard output. Example: generate --transfers 1000 > transfers.csv") { transfers, accounts, seed };
    command.SetAction(async (parsed, _) =>
    {
        await TransferFile.GenerateAsync(Console.Out, parsed.GetValue(transfers), parsed.GetValue(accounts), parsed.GetValue(seed));
        return 0;
    });
    return command;
}

// Not for people: the demonstration starts it as a process of its own.
static Command PaymentCommand()
{
    var port = new Option<int>("--port") { Required = true };
    var database = new Option<string>("--database") { Required = true };
    var command = new Command("payment-service", "The payment service of the demonstration.") { port, database };
    command.Hidden = true;
    command.SetAction((parsed, _) => PartOfTheShow(() => PaymentService.RunAsync(parsed.GetValue(port), parsed.GetValue(database)!)));
    return command;
}

// Nor is this.
static Command NodeCommand()
{
    var settings = new Option<string>("--settings") { Required = true };
    var command = new Command("node", "A node of the demonstration.") { settings };
    command.Hidden = true;
    command.SetAction((parsed, _) => PartOfTheShow(() => BankNode.RunAsync(parsed.GetValue(settings)!)));
    return command;
}

static Task<int> PartOfTheShow(Func<Task<int>> run)
{
    OwnProcess.EndWithStarter();
    return run();
}

static async Task<int> DemonstrateAsync(DemonstrationPlan plan, BankHostKind kind, string folder, bool withDashboard)
{
    // Not through AnsiConsole, which would wrap the line.
    Console.WriteLine($"The bank runs on {Hosts.Describe(kind, plan.Journal)}.");
    await using IBankHost bank = await Hosts.OpenAsync(kind, folder, plan.Journal);
    await using IAsyncDisposable? page = withDashboard ? await BankDashboard.StartAsync(bank.Client) : null;
    return await new Demonstration(plan).RunAsync(bank) ? 0 : 1;
}

static async Task<int> RunAsync(string? keep, Func<string, Task<int>> run)
{
    string folder = keep is null ? Directory.CreateTempSubdirectory("actorphysics-banking-").FullName : Directory.CreateDirectory(keep).FullName;
    try
    {
        return await run(folder);
    }
    finally
    {
        if (keep is null)
        {
            Directory.Delete(folder, recursive: true);
        }
        else
        {
            AnsiConsole.WriteLine($"The nodes' data is in {folder}.");
        }
    }
}

static BankHostKind? KindOf(string? name) => name switch
{
    "standalone" => BankHostKind.Standalone,
    "akka" => BankHostKind.Akka,
    "akka-processes" => BankHostKind.AkkaProcesses,
    _ => null,
};

static bool IsEmpty(string folder) => !Directory.EnumerateFileSystemEntries(folder).Any();

static void Require<T>(Option<T> option, Func<T?, bool> holds, string complaint) => option.Validators.Add(result =>
{
    if (!holds(result.GetValueOrDefault<T>()))
    {
        result.AddError(complaint);
    }
});
