using System.CommandLine;
using ActorPhysics.Cli.Causal;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Configuration;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Cli.Commands;

/// <summary>Shows, makes and deletes spaces.</summary>
internal static class SpacesCommand
{
    public static Command Create()
    {
        var command = new Command("spaces", "List, create and delete spaces: keyspaces that are sharded over many groups. Example: actorphysics spaces create orders --shards 8");
        Command list = List("list", "Show all spaces. Example: actorphysics spaces list");
        var line = new ControlCommandLine();
        line.ThatAsks(command);
        command.SetAction((parsed, cancellation) => ListAsync(line, parsed, cancellation));
        command.Subcommands.Add(list);
        command.Subcommands.Add(CreateCreate());
        command.Subcommands.Add(CreateDescribe());
        command.Subcommands.Add(SetReplicasCommand.Create());
        command.Subcommands.Add(CreateDelete());
        command.Subcommands.Add(CausalCommands.AddMember());
        command.Subcommands.Add(CausalCommands.RemoveMember());
        return command;
    }

    /// <summary>The map of one space.</summary>
    public static Command CreateShards() => Describe("shards", "Show a space's shards: key ranges, groups, leaders, members and changes in progress. Example: actorphysics shards orders");

    private static Command List(string name, string description)
    {
        var line = new ControlCommandLine();
        Command command = line.ThatAsks(new Command(name, description));
        command.SetAction((parsed, cancellation) => ListAsync(line, parsed, cancellation));
        return command;
    }

    private static async Task<int> ListAsync(ControlCommandLine line, ParseResult parsed, CancellationToken cancellation)
    {
        await using ActorPhysicsClient client = await line.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
        ControlText.Print(await new ControlClient(client).SpacesAsync(cancellation).ConfigureAwait(false), line.IsJson(parsed));
        return ExitCodes.Done;
    }

    private static Command CreateDescribe() => Describe("describe", "Show one space with its shards. Example: actorphysics spaces describe orders");

    private static Command Describe(string name, string description)
    {
        var space = new Argument<string>("space") { Description = "The space's name." };
        var line = new ControlCommandLine();
        Command command = line.ThatAsks(new Command(name, description) { space });
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await line.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            if (await CausalKeys.IsCausalAsync(client, parsed.GetValue(space)!, cancellation).ConfigureAwait(false))
            {
                Action<CausalSpaceStatus> print = line.IsJson(parsed) ? status => JsonText.Print(CausalStatusText.Shape(status)) : CausalStatusText.Print;
                print(await new CausalSpaceClient(client, parsed.GetValue(space)!).StatusAsync(cancellation).ConfigureAwait(false));
                return ExitCodes.Done;
            }

            var control = new ControlClient(client);
            if (await control.DescribeAsync(parsed.GetValue(space)!, cancellation).ConfigureAwait(false) is not { } view)
            {
                Console.Error.WriteLine($"there is no space '{parsed.GetValue(space)}'");
                return ExitCodes.Failed;
            }

            ControlText.Print(
                view,
                await control.NodesAsync(cancellation).ConfigureAwait(false),
                await client.StatusAsync(cancellation: cancellation).ConfigureAwait(false),
                line.IsJson(parsed));
            return ExitCodes.Done;
        });
        return command;
    }

    private static Command CreateCreate()
    {
        var space = new Argument<string>("space") { Description = "Its name: lower-case letters, digits, '-', '_' and '.'." };
        var mode = new Option<string>("--mode")
        {
            Description = "The shape of its history. Every replica of a causal space takes writes, also while it is alone.",
            DefaultValueFactory = _ => "line",
        };
        var machine = new Option<string>("--machine") { Description = "The state machine that its groups run.", DefaultValueFactory = _ => "kv" };
        var storage = new Option<StateStorage>("--storage") { Description = "Where replicas keep the state: in memory (the default), or on disk, where it may be larger." };
        var shards = new Option<int>("--shards") { Description = "The initial number of shards.", DefaultValueFactory = _ => 1 };
        var replicas = new Option<int>("--replicas") { Description = "The number of voters per group that hold the state.", DefaultValueFactory = _ => 3 };
        var witnesses = new Option<int>("--witnesses") { Description = "The number of additional voters per group that hold only the log." };
        var splits = new Option<string[]>("--split-at") { Description = "Shard by key range, starting a shard at each of these keys.", AllowMultipleArgumentsPerToken = true };
        var ordered = new Option<bool>("--ordered") { Description = "Shard by key range instead of by hash." };
        var quorum = new Option<SpaceQuorumKind>("--quorum") { Description = "The quorum type: a majority, a number of members (flexible), or a number of zones (domains)." };
        var election = new Option<int?>("--election") { Description = "How many members, or zones, an election needs." };
        var commit = new Option<int?>("--commit") { Description = "How many members, or zones, a commit needs." };
        var crashStop = new Option<bool>("--crash-stop") { Description = "Refused: only a group in the settings can be crash-stop." };
        var authority = new Option<string>("--authority")
        {
            Description = "Whether members elect a leader, or the config group assigns a primary. Assigned groups survive f losses with f+1 replicas.",
            DefaultValueFactory = _ => "elected",
        };
        var minInSync = new Option<int?>("--min-in-sync") { Description = "With --authority assigned: refuse writes while fewer replicas are in sync. The default is 1." };
        var line = new ControlCommandLine();
        Command command = line.ThatChanges(new Command("create", "Create a space and wait until it is ready. Example: actorphysics spaces create orders --shards 8")
        {
            space, mode.AcceptOnlyFromAmong("line", "causal"), machine, storage, shards, replicas, witnesses, ordered, splits, quorum, election, commit, crashStop,
            authority.AcceptOnlyFromAmong("elected", "assigned"), minInSync,
        });
        var model = new Option<string?>("--failure-model") { Description = "Only a group in the settings can be byzantine." };
        command.Add(model.AcceptOnlyFromAmong(LocalByzantineFiles.DefaultModel, LocalByzantineFiles.Model));
        command.Validators.Add(result =>
        {
            if (result.GetValue(quorum) == SpaceQuorumKind.Majority && (result.GetValue(election) ?? result.GetValue(commit)) is not null)
            {
                result.AddError("--election and --commit go with --quorum flexible or --quorum domains");
            }
        });
        command.SetAction((parsed, cancellation) =>
        {
            bool isAssigned = parsed.GetValue(authority) == "assigned";
            if (isAssigned ? parsed.GetResult(quorum) is { Implicit: false } : parsed.GetValue(minInSync) is not null)
            {
                throw new ArgumentException(isAssigned ? "--authority assigned takes no --quorum: a commit needs the whole in-sync set" : "--min-in-sync goes with --authority assigned");
            }

            string[] starts = parsed.GetValue(splits) ?? [];
            bool isOrdered = parsed.GetValue(ordered) || starts.Length > 0;
            var settings = new SpaceSettings
            {
                Name = parsed.GetValue(space)!,
                Specification = parsed.GetValue(machine)!,
                Storage = parsed.GetValue(storage),
                Mode = parsed.GetValue(mode) == "causal" ? SpaceMode.Causal : SpaceMode.Line,
                Sharding = isOrdered ? ShardingKind.Ordered : ShardingKind.Hash,
                InitialShards = isOrdered ? starts.Length + 1 : parsed.GetValue(shards),
                InitialSplits = [.. starts.Select(SpaceKey.OfText).Order()],
                Replicas = parsed.GetValue(replicas),
                Witnesses = parsed.GetValue(witnesses),
                FailureModel = parsed.GetValue(model) == LocalByzantineFiles.Model ? throw new ArgumentException(DesignPoint.FailureModel.Refusal(BftRefusals.Space))
                    : parsed.GetValue(crashStop) ? CrashStop.Instance : CrashRecovery.Instance,
                Quorums = isAssigned
                    ? new AssignedShape(parsed.GetValue(minInSync) ?? 1)
                    : new SpaceQuorumSettings { Kind = parsed.GetValue(quorum), Election = parsed.GetValue(election), Commit = parsed.GetValue(commit) }.ToShape(),
            };
            SpaceDescription description = SpaceDescription.TryCreate(settings, out SpaceRefusal? refusal)
                ?? throw new ArgumentException(DesignPoint.Of(refusal!).Refusal($"{refusal}"));
            return line.ChangeAsync(
                parsed,
                _ => Task.FromResult(settings.Mode == SpaceMode.Causal ? $"{description}" : $"{description}, {settings.InitialShards} shards"),
                (control, progress) => control.CreateSpaceAsync(settings, progress, line.WaitOf(parsed), cancellation),
                cancellation);
        });
        return command;
    }

    private static Command CreateDelete()
    {
        var space = new Argument<string>("space") { Description = "The space's name." };
        var yes = new Option<bool>("--yes") { Description = "Confirm that all data in the space is to be deleted." };
        var line = new ControlCommandLine();
        Command command = line.ThatChanges(new Command("delete", "Delete a space and all its data. Example: actorphysics spaces delete orders --yes") { space, yes });
        command.Validators.Add(result =>
        {
            if (!result.GetValue(yes) && !line.IsDry(result))
            {
                result.AddError("deleting a space destroys its data: confirm with --yes, or preview with --dry-run");
            }
        });
        command.SetAction((parsed, cancellation) => line.ChangeAsync(
            parsed,
            async control => await control.DescribeAsync(parsed.GetValue(space)!, cancellation).ConfigureAwait(false) is { } view
                ? $"'{view.Summary.Settings.Name}' with {view.Map.Shards.Length} shards would be deleted with all its data"
                : await CausalCommands.ExistsAsync(control, parsed.GetValue(space)!, cancellation).ConfigureAwait(false)
                ? $"'{parsed.GetValue(space)}' would be deleted with all its data"
                : throw new ArgumentException($"there is no space '{parsed.GetValue(space)}'"),
            (control, progress) => control.DeleteSpaceAsync(parsed.GetValue(space)!, progress, line.WaitOf(parsed), cancellation),
            cancellation));
        return command;
    }
}
