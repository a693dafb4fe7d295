using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Entities;
using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Entities.Types;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Cli.Commands;

/// <summary>Shows stored entities. It needs none of the application's code.</summary>
internal static class EntitiesCommand
{
    public static Command Create()
    {
        var access = new ClusterAccess();
        access.Nodes.Recursive = true;
        access.RequestTimeout.Recursive = true;
        var command = new Command("entities", "Show and repair stored entities. Example: actorphysics entities list")
        {
            List(access),
            Get(access),
            ProcessCommands.Status(access),
            ProcessCommands.Show(access),
            ProcessCommands.Steer(access, "retry", Steering.Retry, "Attempt an entity's failing timers, messages and calls now"),
            ProcessCommands.Steer(access, "pause", Steering.Pause, "Hold an entity's timers, messages and calls back"),
            ProcessCommands.Steer(access, "resume", Steering.Resume, "Let a paused entity go on"),
            Export(access),
            new EntityRepairCommands(access).Put(),
            new EntityRepairCommands(access).Delete(),
            new EntityRepairCommands(access).Import(),
            ThawCommand.Create(access),
            ScrubCommand.Create(access),
            ConsumerCommands.List(access),
            ConsumerCommands.Skip(access),
            ConsumerCommands.Retire(access),
        };
        access.AddTo(command, withGroup: false);
        return command;
    }

    private static Command List(ClusterAccess access)
    {
        var type = new Argument<string?>("type") { Description = "The registered name. Without it, the types are listed with their counts.", Arity = ArgumentArity.ZeroOrOne };
        var prefix = new Option<string>("--prefix") { Description = "Only ids that begin with this." };
        var most = new Option<uint>("--most") { Description = "The maximum number of entities to show.", DefaultValueFactory = _ => 100 };
        var json = new Option<bool>("--json") { Description = "Print one JSON object per line." };
        var command = new Command("list", "List the entity types, or the entities of one. Example: actorphysics entities list seat --prefix hamlet/") { type, prefix, most, json };
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            var caller = new EntityCaller(client);
            EntityCounts[] types = await CountAsync(caller, cancellation);
            if (parsed.GetValue(type) is not { } name)
            {
                types = await WithOutdatedAsync(caller, cancellation) ?? types;
                Array.ForEach(types, each => Console.WriteLine(parsed.GetValue(json) ? JsonOf(each) : TextOf(each)));
                return ExitCodes.Done;
            }

            return IsKnown(name, types) ? await ListAsync(caller, name, parsed.GetValue(prefix) ?? "", parsed.GetValue(most), parsed.GetValue(json), cancellation) : ExitCodes.Failed;
        });
        return command;
    }

    private static Command Get(ClusterAccess access)
    {
        var type = new Argument<string>("type") { Description = "The registered name." };
        var id = new DataArgument("id") { Description = "The entity's id." };
        var json = new Option<bool>("--json") { Description = "Print the line of an export, which has the version." };
        var past = new BackupStateText();
        const string Description = "Print an entity's state as JSON. Example: actorphysics entities get wallet anna";
        var command = new Command("get", Description) { type, id, json, past.Backup, past.Time, past.WithErased };
        command.SetAction(async (parsed, cancellation) =>
        {
            var key = ByteString.CopyFromUtf8($"{Names.Require(parsed.GetValue(type), "type")}/{Names.Require(parsed.GetValue(id), "id")}");
            using BackupInput? backup = past.Open(parsed, cancellation);
            if (backup is not null)
            {
                return BackupStateText.Print(backup.Sections, key, parsed.GetValue(json));
            }

            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            var caller = new EntityCaller(client);
            Reply<ReadOnlyMemory<byte>> loaded = await caller.Space.ReadAsync(
                EntityEnvelope.PlaceOf(key), EntityRequests.Encode(new EntityRequest { Key = key, Load = true }),
                cancellation: cancellation);
            if (EntityRow.Parser.ParseFrom(loaded.Result.Span) is { Version: not 0 } row)
            {
                row.Key = key;
                Console.WriteLine(parsed.GetValue(json) ? EntityLine.Write(row) : EntityLine.TextOf(row.State));
                return ExitCodes.Done;
            }

            if (IsKnown(parsed.GetValue(type)!, await CountAsync(caller, cancellation)))
            {
                Console.Error.WriteLine($"there is no {parsed.GetValue(type)} '{parsed.GetValue(id)}'");
            }

            return ExitCodes.Failed;
        });
        return command;
    }

    private static Command Export(ClusterAccess access)
    {
        var type = new Argument<string>("type") { Description = "The registered name." };
        var prefix = new Option<string>("--prefix") { Description = "Only ids that begin with this." };
        var past = new BackupStateText();
        const string Description = "Print the states of a type as JSON Lines. Example: actorphysics entities export wallet --prefix acme/";
        var command = new Command("export", Description) { type, prefix, past.Backup, past.Time, past.WithErased };
        command.SetAction(async (parsed, cancellation) =>
        {
            var export = new EntityExport(EntityLine.PrefixOf(parsed.GetValue(type), parsed.GetValue(prefix)));
            using BackupInput? backup = past.Open(parsed, cancellation);
            if (backup is not null)
            {
                return export.ReadBackup(backup.Sections) && export.Count > 0 ? ExitCodes.Done : ExitCodes.Failed;
            }

            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            var caller = new EntityCaller(client);
            if (!IsKnown(parsed.GetRequiredValue(type), await CountAsync(caller, cancellation)))
            {
                return ExitCodes.Failed;
            }

            await export.ReadClusterAsync(caller, cancellation);
            return ExitCodes.Done;
        });
        return command;
    }

    private static async Task<int> ListAsync(EntityCaller caller, string type, string prefix, long left, bool isJson, CancellationToken cancellation)
    {
        ByteString start = ByteString.CopyFromUtf8($"{type}/{(prefix == "" ? "" : Names.Require(prefix, "prefix"))}");
        ByteString? next = ByteString.Empty;
        while (next is not null && left > 0)
        {
            var scan = new Scan { Prefix = start, After = next, Limit = (int)Math.Min(left, EntityRequests.MaxPageRows), PassesLocks = true };
            var shards = new EntityScan(caller, caller.Client.Options.RequestTimeout);
            (List<EntityRow> rows, next) = await shards.ReadAsync(scan, cancellation);
            left -= rows.Count;
            foreach (EntityRow row in rows)
            {
                string id = row.Key.ToStringUtf8()[(type.Length + 1)..];
                string state = EntityLine.TextOf(row.State);
                Console.WriteLine(isJson
                    ? new JsonObject { ["id"] = id, ["state"] = JsonNode.Parse(state) }.ToJsonString()
                    : $"{TerminalText.Escape(id)}  {state}");
            }
        }

        if (next is not null)
        {
            Console.Error.WriteLine("there are more: raise --most");
        }

        return ExitCodes.Done;
    }

    internal static Task<EntityCounts[]> CountAsync(EntityCaller caller, CancellationToken cancellation) =>
        EntityCounts.ReadAsync(caller, [], caller.Client.Options.RequestTimeout, cancellation);

    /// <summary>Null if the node does not say what its build expects.</summary>
    private static async Task<EntityCounts[]?> WithOutdatedAsync(EntityCaller caller, CancellationToken cancellation)
    {
        try
        {
            Schemas schemas = await caller.ReadSchemasAsync(caller.Client.Options.RequestTimeout, cancellation);
            return await EntityCounts.ReadAsync(caller, schemas.Rows, caller.Client.Options.RequestTimeout, cancellation);
        }
        catch (RequestException fault)
        {
            Console.Error.WriteLine($"the states to rewrite are not counted: {fault.Message}");
            return null;
        }
    }

    private static string TextOf(EntityCounts type) => $"{type.Type}: {type.Entities} entities, {type.Timers} timers, {type.OverdueTimers} overdue"
        + (type.Outdated > 0 ? $", {type.Outdated} states to rewrite" : "");

    private static string JsonOf(EntityCounts type)
    {
        var json = new JsonObject
        {
            ["type"] = type.Type,
            ["entities"] = type.Entities,
            ["timers"] = type.Timers,
            ["overdueTimers"] = type.OverdueTimers,
        };
        if (type.Outdated > 0)
        {
            json["outdatedStates"] = type.Outdated;
        }

        return json.ToJsonString();
    }

    internal static bool IsKnown(string type, EntityCounts[] types)
    {
        bool isKnown = Array.Exists(types, each => each.Type == type);
        if (!isKnown)
        {
            Console.Error.WriteLine($"no entity of type '{type}' has been stored; the types are: {string.Join(", ", types.Select(each => each.Type).DefaultIfEmpty("none"))}");
        }

        return isKnown;
    }
}
