using System.CommandLine;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Cli.Commands;

/// <summary>The commands that change entities past their handlers. See docs/operations/repair.md.</summary>
internal sealed class EntityRepairCommands(ClusterAccess access)
{
    private readonly Argument<string> _type = new("type") { Description = "The registered name." };
    private readonly DataArgument _id = new("id") { Description = "The entity's id." };
    private readonly Option<string> _version = new("--if-version") { Description = "The version that 'entities get --json' has shown." };
    private readonly Option<bool> _force = new("--force") { Description = "Change an entity whatever its version is." };
    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "Only check, and say what would change." };
    private readonly Option<bool> _erase = new("--erase") { Description = "Also remove its events and stored replies." };

    private readonly Option<bool> _withErased = new("--with-erased") { Description = "Bring an entity back even if it has been erased." };

    private readonly Option<bool> _ignoreReaders = new(ReaderCheck.Flag)
    {
        Description = "Go on although consumers or SQL projections follow the type, and get none of its usual events.",
    };

    private readonly Option<bool> _convert = new("--convert")
    {
        Description = "Run migration steps on a state, and store it even if a value comes out otherwise than given.",
    };

    public Command Put()
    {
        var state = new Argument<string>("state") { Description = "The whole state as JSON." };
        const string Description = "Set an entity's state. Without --if-version or --force, it must not exist yet. "
            + "Example: actorphysics entities put wallet anna '{\"cents\":500}'";
        var command = new Command("put", Description)
        {
            _type, _id, state, _version, _force, _convert, _withErased, _ignoreReaders, _dryRun,
        };
        command.SetAction((parsed, cancellation) => RepairOneAsync(parsed, parsed.GetRequiredValue(state), cancellation));
        return command;
    }

    public Command Delete()
    {
        const string Description = "Delete an entity with its timers, maps and lists. Example: actorphysics entities delete wallet anna --force";
        var command =
            new Command("delete", Description) { _type, _id, _version, _force, _erase, _ignoreReaders, _dryRun };
        command.SetAction((parsed, cancellation) => RepairOneAsync(parsed, state: null, cancellation));
        return command;
    }

    public Command Import()
    {
        var file = new Argument<string>("file") { Description = "JSON Lines, as 'entities export' prints them; - reads the standard input." };
        const string Description = "Set or put back many entities. Example: actorphysics entities import wallets.jsonl --dry-run";
        var newer = new Option<string[]>("--delete-newer")
        {
            Description =
                "In a put-back, delete the entities of this TYPE or TYPE/PREFIX that began after the backup. "
                + "Repeatable.",
        };
        var again = new Option<bool>("--again")
        {
            Description = "Put the entities back although they await the release of a put-back.",
        };
        var command = new Command("import", Description)
        {
            file, _force, _convert, _withErased, _ignoreReaders, _dryRun, newer, again,
        };
        command.SetAction(async (parsed, cancellation) =>
        {
            await using Stream input = await OpenAsync(parsed.GetRequiredValue(file), cancellation);
            var lines = new ImportFile(input);
            EntityLine? first = lines.GoodLines.FirstOrDefault().Line;
            ByteString[] prefixes = Array.ConvertAll(parsed.GetValue(newer) ?? [], PrefixOf);
            if (prefixes is not [] && first is { Contents: null })
            {
                throw new ArgumentException("--delete-newer needs a file from 'entities export --backup'");
            }

            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            EntityRepairer repairer = RepairerOf(parsed, client);
            try
            {
                IEnumerable<ByteString> keys = lines.GoodLines.Select(static each => each.Line.Key).Concat(prefixes);
                await CheckReadersAsync(
                    parsed, repairer, () => keys.Select(ReaderCheck.TypeOf).ToHashSet(), cancellation);
            }
            catch (RefusedException refusal)
            {
                await Console.Error.WriteLineAsync(
                    TerminalText.Escape($"Nothing was imported. {refusal.Message}"),
                    CancellationToken.None);
                return ExitCodes.Failed;
            }

            if (first is not null && !await AreKnownAsync(repairer.Caller, prefixes, cancellation))
            {
                return ExitCodes.Failed;
            }

            bool isWhole = first is { Contents: not null }
                ? await new PutBackImport(repairer, lines, prefixes, Console.Out, Console.Error)
                {
                    Repeats = parsed.GetValue(again),
                }.RunAsync(cancellation)
                : await new EntityImport(repairer, Console.Out, Console.Error).RunAsync(lines, cancellation);
            return isWhole ? ExitCodes.Done : ExitCodes.Failed;
        });
        return command;
    }

    /// <summary>It takes a final * as <c>waiting --entity</c> does.</summary>
    private static ByteString PrefixOf(string text) => text.Split('/', 2) is [var type, var start]
        ? EntityLine.PrefixOf(type, start.TrimEnd('*'))
        : EntityLine.PrefixOf(text, "");

    private static async Task<bool> AreKnownAsync(
        EntityCaller caller, ByteString[] prefixes, CancellationToken cancellation)
    {
        if (prefixes is [])
        {
            return true;
        }

        Schemas declared = await caller.ReadSchemasAsync(caller.Client.Options.RequestTimeout, cancellation);
        EntityCounts[] stored = await EntitiesCommand.CountAsync(caller, cancellation);
        return prefixes.Select(ReaderCheck.TypeOf)
            .Except(declared.Rules?.Types_.Select(static type => type.Name) ?? [])
            .All(type => EntitiesCommand.IsKnown(type, stored));
    }

    /// <summary>An import reads its lines several times, so a pipe is copied to a file first.</summary>
    private static async Task<Stream> OpenAsync(string path, CancellationToken cancellation)
    {
        try
        {
            Stream input = path == "-" ? Console.OpenStandardInput() : File.OpenRead(path);
            if (input.CanSeek)
            {
                return input;
            }

            await using (input)
            {
                FileStream copy = BackupShards.CreateScratch();
                await input.CopyToAsync(copy, cancellation).WaitAsync(cancellation);
                return copy;
            }
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new ArgumentException(fault.Message, fault);
        }
    }

    /// <param name="state">Null to delete the entity.</param>
    private async Task<int> RepairOneAsync(ParseResult parsed, string? state, CancellationToken cancellation)
    {
        if (parsed.GetValue(_version) is not null && parsed.GetValue(_force))
        {
            throw new ArgumentException("--force ignores the version, so it does not go with --if-version");
        }

        ByteString key = EntityLine.KeyOf(parsed.GetValue(_type), parsed.GetValue(_id));
        ByteString json = state is null ? ByteString.Empty : EntityLine.ParseState(state);
        ulong version = parsed.GetValue(_version) is { } text ? EntityLine.ParseVersion(text) : 0;
        await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
        try
        {
            EntityRepairer repairer = RepairerOf(parsed, client);
            await CheckReadersAsync(
                parsed, repairer, () => new HashSet<string> { ReaderCheck.TypeOf(key) }, cancellation);
            bool isChanged = await repairer.RepairAsync(new EntityLine(key, version, json, Form: null), cancellation);
            if (!isChanged && state is null)
            {
                bool hasErased = parsed.GetValue(_erase) && !parsed.GetValue(_dryRun);
                await Console.Error.WriteLineAsync(
                    $"there is no such entity{(hasErased ? "; any events that it had are erased" : "")}",
                    CancellationToken.None);
                return ExitCodes.Failed;
            }

            Console.WriteLine(!isChanged ? "unchanged" : parsed.GetValue(_dryRun) ? "would change" : "changed");
            return ExitCodes.Done;
        }
        catch (Exception fault) when (fault is RefusedException or EntityException)
        {
            await Console.Error.WriteLineAsync(
                TerminalText.Escape($"{key.ToStringUtf8()} was not changed. {fault.Message}"),
                CancellationToken.None);
            return ExitCodes.Failed;
        }
    }

    /// <summary>Every reader hears of an erasure.</summary>
    private Task CheckReadersAsync(
        ParseResult parsed, EntityRepairer repairer, Func<ISet<string>> findTypes, CancellationToken cancellation) =>
        parsed.GetValue(_ignoreReaders) || parsed.GetValue(_erase)
            ? Task.CompletedTask
            : ReaderCheck.RequireNoneAsync(repairer, findTypes, cancellation);

    private EntityRepairer RepairerOf(ParseResult parsed, ActorPhysicsClient client) => new(
        client,
        new Repair
        {
            IsDryRun = parsed.GetValue(_dryRun),
            Erases = parsed.GetValue(_erase),
            Converts = parsed.GetValue(_convert),
            RestoresErased = parsed.GetValue(_withErased),
        },
        ignoresVersions: parsed.GetValue(_force));
}
