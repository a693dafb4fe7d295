using System.CommandLine;
using ActorPhysics.Cli.Bench;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Cli.Commands;

/// <summary>Measures a running cluster.</summary>
internal static class BenchCommand
{
    private const int MostParties = 100;

    public static Command Create()
    {
        var profile = new Option<string?>("--profile") { Description = "A YCSB mix of reads and writes, with Zipf-distributed keys." };
        profile.AcceptOnlyFromAmong([.. KvMix.Profiles.Select(mix => mix.Name)]);
        profile.Required = true;
        var command = new Command(
            "bench",
            "Measure a cluster: throughput and latencies. Examples: actorphysics bench write --clients 64 --seconds 10; actorphysics bench --profile ycsb-a --rate 20000 --warmup 2")
        {
            profile,
        };
        AddKv(command, parsed => KvMix.Profiles.First(mix => mix.Name == parsed.GetValue(profile)), keys => new ZipfianKeys(keys), reads: true);
        command.Subcommands.Add(CreateKv("write", "Store values under random keys, each acknowledged under a commit certificate.", KvMix.OnlyWrites));
        command.Subcommands.Add(CreateKv("read", "Read random keys.", KvMix.OnlyReads));
        command.Subcommands.Add(CreateTransfer());
        command.Subcommands.Add(CreateCounter());
        command.Subcommands.Add(BenchAppendCommand.Create());
        command.Subcommands.Add(BenchIdleCommand.Create());
        return command;
    }

    private static Command CreateKv(string name, string description, KvMix mix)
    {
        var command = new Command(name, description);
        AddKv(command, _ => mix, keys => new UniformKeys(keys), reads: mix.Reads > 0);
        return command;
    }

    private static void AddKv(Command command, Func<ParseResult, KvMix> mix, Func<int, KeyChooser> chooser, bool reads)
    {
        var valueBytes = new Option<int>("--value-bytes") { Description = "The size of each value.", DefaultValueFactory = _ => 256 };
        var keys = new Option<int>("--keys") { Description = "How many different keys.", DefaultValueFactory = _ => 10_000 };
        var level = new ReadLevelOption(withCausal: false);
        command.Options.Add(valueBytes);
        command.Options.Add(keys);
        if (reads)
        {
            level.AddTo(command);
        }

        var load = new LoadCommandLine();
        load.AddTo(command, parsed =>
        {
            if (parsed.GetValue(valueBytes) is < 0 or > KvLimits.MaxValueBytes)
            {
                throw new ArgumentException($"--value-bytes must be between 0 and {KvLimits.MaxValueBytes}");
            }

            int count = Math.Max(parsed.GetValue(keys), 1);
            var place = new KvPlace(load.Access.GroupOf(parsed), parsed.GetValue(load.Access.Space));
            return new KvWorkload(mix(parsed), place, chooser(count), count, parsed.GetValue(valueBytes), level.Of(parsed));
        });
    }

    private static Command CreateCounter()
    {
        var command = new Command("counter", "Send JSON commands to a typed machine: a group with machine = counter. Example: actorphysics bench counter --group 2");
        var load = new LoadCommandLine();
        load.AddTo(command, parsed => parsed.GetValue(load.Access.Space) is null
            ? new CounterWorkload(load.Access.GroupOf(parsed))
            : throw new ArgumentException("a counter has no keys: use --group, not --space"));
        return command;
    }

    private static Command CreateTransfer()
    {
        var accounts = new Option<int>("--accounts") { Description = "How many accounts, at least 2.", DefaultValueFactory = _ => 100_000 };
        var parties = new Option<int>("--parties") { Description = "How many accounts take part in a transfer, from 2 to 100: one pays all others.", DefaultValueFactory = _ => 2 };
        var theta = new Option<double>("--theta") { Description = "The Zipf skew of account choice: 0 is uniform, 0.99 is highly skewed.", DefaultValueFactory = _ => 0 };
        var balances = new Option<bool>("--balances") { Description = "Each transfer also returns the new balances, so it locks its accounts exclusively." };
        var command = new Command(
            "transfer",
            "Run transfer transactions within a group, or across shards with --space, then verify the total balance. "
            + "Example: actorphysics bench transfer --space bank --accounts 100000 --clients 64 --theta 0.5")
        {
            accounts, parties, theta, balances,
        };
        var load = new LoadCommandLine();
        load.AddTo(command, parsed =>
        {
            int count = Math.Max(parsed.GetValue(accounts), 2);
            double skew = Math.Clamp(parsed.GetValue(theta), 0, 0.9999);
            var place = new KvPlace(load.Access.GroupOf(parsed), parsed.GetValue(load.Access.Space));
            return new TransferWorkload(
                place, skew == 0 ? new UniformKeys(count) : new ZipfianKeys(count, skew), count, Math.Clamp(parsed.GetValue(parties), 2, Math.Min(count, MostParties)), parsed.GetValue(balances));
        });
        return command;
    }
}
