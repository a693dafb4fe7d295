using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Backup;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using Spectre.Console;

namespace ActorPhysics.Cli.Commands;

/// <summary>Backs up a running cluster, and makes a new one from a backup.</summary>
internal static class BackupCommands
{
    private static readonly TimeSpan SurveyTimeout = TimeSpan.FromSeconds(5);

    public static Command CreateBackup()
    {
        var file = new Argument<string>("file") { Description = "Where to write. An earlier backup of that name is replaced when the new one is complete." };
        var complete = new Option<bool?>("--require-complete")
        {
            Description = "Wait for missing members of causal spaces, and then fail. That is the default; "
                + "with 'false' they are left out and named.",
        };
        var only = new Option<string[]>("--space") { Description = "Take only this space, and the groups of the settings. Can be repeated." };
        var skipped = new Option<string[]>("--skip-space") { Description = "Leave this space out. Can be repeated." };
        var from = new Option<string?>("--from") { Description = "Make the file from this archive of continuous backup, and not from the cluster." };
        Option<string?> at = BackupInput.TimeOption();
        Option<bool> erased = BackupInput.ErasedOption();
        var access = new ClusterAccess();
        Option<bool> json = JsonText.Option();
        var command = new Command("backup", "Save all groups of a running cluster as they are at one instant. Example: actorphysics backup monday.backup")
        {
            file, only, skipped, complete, from, at, erased, json,
        };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            string path = parsed.GetValue(file)!;
            bool selects = parsed.GetValue(only) is [_, ..] || parsed.GetValue(skipped) is [_, ..]
                || parsed.GetValue(complete) is not null;
            if (parsed.GetValue(from) is null ? parsed.GetValue(at) is not null : selects)
            {
                throw new ArgumentException("--at needs --from, and --from takes the whole archive");
            }

            BackupSummary summary = await BackupFile.SaveAsync(path, async output =>
            {
                if (parsed.GetValue(from) is { } archive)
                {
                    using var input = new BackupInput(archive, parsed.GetValue(at), cancellation) { WithErased = parsed.GetValue(erased) };
                    return input.Export(output).Summary;
                }

                await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
                await WarnOfPlainFileAsync(client, cancellation).ConfigureAwait(false);
                var backup = new BackupClient(client)
                {
                    RequiresComplete = parsed.GetValue(complete) ?? true,
                    Spaces = parsed.GetValue(only) ?? [],
                    SkippedSpaces = parsed.GetValue(skipped) ?? [],
                };
                return await backup.WriteAsync(output, new ProgressLines(), cancellation).ConfigureAwait(false);
            }).ConfigureAwait(false);
            foreach (string space in (parsed.GetValue(skipped) ?? []).Except(summary.SkippedSpaces, StringComparer.Ordinal))
            {
                await Console.Error.WriteLineAsync(
                    $"warning: there is no space '{space}' to skip",
                    CancellationToken.None).ConfigureAwait(false);
            }

            if (BackupKeys.Load().Current is { } key)
            {
                await Console.Error.WriteLineAsync(
                    $"encrypted with the key {key}",
                    CancellationToken.None).ConfigureAwait(false);
            }

            return Report("saved", new FileInfo(path).Length, summary, folder: null, parsed.GetValue(json));
        });
        return command;
    }

    public static Command CreateRestore()
    {
        var file = new Argument<string>("file") { Description = "A file that 'backup' wrote, or the address of an archive." };
        Option<string?> at = BackupInput.TimeOption("--to");
        Option<bool> erased = BackupInput.ErasedOption();
        var later = new Option<string[]>("--erasures-from")
        {
            Description = "Also erase what this later backup file or archive knows to be erased. Can be repeated.",
        };
        var data = new Option<string?>("--data") { Description = "A new or empty folder for the restored cluster." };
        var majority = new Option<string[]>("--majority") { Description = "Give this space majority quorums for good, if its own rule does not fit the new nodes. Can be repeated." };
        var hold = new Option<bool>("--hold")
        {
            Description = "Pause the timers and all destinations until 'outbox resume --all'.",
        };
        var verify = new Option<bool>("--verify") { Description = "Only check the file, and list its groups and spaces." };
        Option<bool> json = JsonText.Option();
        var command = new Command("restore", "Make a new cluster from a backup. Example: actorphysics restore monday.backup --data ./restored")
        {
            file, at, erased, later, data, majority, hold, verify, json,
        };
        command.SetAction((parsed, cancellation) =>
        {
            string? folder = (parsed.GetValue(data), parsed.GetValue(verify)) switch
            {
                (null, true) when parsed.GetValue(hold) => throw new ArgumentException("--hold needs --data, because --verify restores nothing"),
                (null, true) => null,
                ({ Length: > 0 } given, false) => given,
                _ => throw new ArgumentException("give either --data with a folder, or --verify"),
            };
            using var backup = new BackupInput(parsed.GetValue(file)!, parsed.GetValue(at), cancellation)
            {
                WithErased = parsed.GetValue(erased),
                ErasuresFrom = parsed.GetValue(later) ?? [],
            };
            if (folder is null)
            {
                return Task.FromResult(Verify(backup, parsed.GetValue(json)));
            }

            if (backup.MissesErasures)
            {
                throw new ArgumentException(
                    "A file knows nothing of later erasures, so erased entities would come back. "
                    + "Add --erasures-from with your newest backup file or archive. "
                    + "If nothing was erased since, or you will erase it again, add --with-erased.");
            }

            BackupSummary summary = BackupFile.Restore(() => backup.Sections, folder, parsed.GetValue(majority) ?? [], parsed.GetValue(hold));
            return Task.FromResult(
                Report("restored", backup.SizeBytes, summary, folder, parsed.GetValue(json), unfinished: backup.ReadUnfinishedErasures()));
        });
        return command;
    }

    private static async Task WarnOfPlainFileAsync(ActorPhysicsClient client, CancellationToken cancellation)
    {
        List<NodeReport> nodes = BackupKeys.Load().Current is null ? await client.SurveyAsync(SurveyTimeout, cancellation).ConfigureAwait(false) : [];
        if (nodes.Exists(node => node.Status?.Archive?.IsEncrypted == true))
        {
            string warning = $"warning: The cluster encrypts its archive, but this file is not encrypted. Set {BackupKeys.Variable} to encrypt it.";
            await Console.Error.WriteLineAsync(warning, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private static int Verify(BackupInput backup, bool asJson)
    {
        var contents = BackupContents.Read(backup.Sections);
        return Report("verified", backup.SizeBytes, contents.Summary, folder: null, asJson, contents, backup.ReadUnfinishedErasures());
    }

    private static int Report(
        string verb,
        long bytes,
        BackupSummary summary,
        string? folder,
        bool asJson,
        BackupContents? contents = null,
        (string Key, string Reason)[]? unfinished = null)
    {
        string takenAt = summary.TakenAt.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
        string? settings = folder is null ? null : BackupFile.SettingsIn(folder);
        bool isHeld = folder is not null && RestoreFolder.In(folder).IsHeld;
        if (asJson)
        {
            JsonText.Print(new JsonObject
            {
                ["cluster"] = summary.Cluster,
                ["takenAt"] = takenAt,
                ["groups"] = summary.Groups,
                ["bytes"] = bytes,
                ["settings"] = settings,
                ["held"] = isHeld,
                ["incomplete"] = !summary.Gaps.IsEmpty,
                ["gaps"] = JsonText.ArrayOf(summary.Gaps, gap => new JsonObject { ["space"] = gap.Space, ["node"] = gap.Node == default ? null : gap.Node.Value, ["reason"] = gap.Reason }),
                ["skippedSpaces"] = JsonText.ArrayOf(summary.SkippedSpaces, space => space),
                ["contents"] = contents is null ? null : JsonText.ArrayOf(contents.Items, JsonOf),
                ["unfinishedErasures"] = unfinished is null ? null
                    : JsonText.ArrayOf(unfinished, each => new JsonObject { ["entity"] = each.Key, ["reason"] = each.Reason }),
            });
            return ExitCodes.Done;
        }

        Console.WriteLine($"{verb}: {summary.Groups} groups of cluster {summary.Cluster} as of {takenAt}, {bytes:N0} bytes");
        if (!summary.SkippedSpaces.IsEmpty)
        {
            Console.WriteLine($"skipped: {string.Join(", ", summary.SkippedSpaces)}");
        }

        foreach (BackupGap gap in summary.Gaps)
        {
            Console.WriteLine($"incomplete: {gap}");
        }

        if (contents is not null)
        {
            Tables.Print(TableOf(contents));
        }

        foreach ((_, string reason) in unfinished ?? [])
        {
            Console.WriteLine(TerminalText.Escape($"to finish: {reason}"));
        }

        if (settings is not null)
        {
            Console.WriteLine($"Start it with 'actorphysics cluster --data {folder}', or include {settings} in the settings of your own nodes.");
            Console.WriteLine("In a service, set the option RestoreFrom to the folder, and start nodes 1, 2, ... on new folders or databases.");
            Console.WriteLine(isHeld
                ? "Its timers and destinations are paused until 'actorphysics outbox resume --all'."
                : "Its timers go on as soon as it starts.");
            Console.WriteLine("Its calls and effects wait. Compare 'actorphysics waiting' with the receivers' records, "
                + "drop what must not be repeated, and then run 'actorphysics waiting release --all'.");
        }

        return ExitCodes.Done;
    }

    private static JsonObject JsonOf(BackupItem item) => new()
    {
        ["kind"] = item.Kind,
        ["name"] = item.Name,
        ["machine"] = item.Machine.Name,
        ["storage"] = StorageOf(item),
        ["groups"] = item.Groups,
        ["bytes"] = item.SizeBytes,
    };

    private static Table TableOf(BackupContents contents)
    {
        Table table = new Table().AddColumns("kind", "name", "machine", "storage", "groups", "bytes");
        foreach (BackupItem item in contents.Items)
        {
            table.AddRow(item.Kind, Markup.Escape(item.Name), Markup.Escape(item.Machine.Name), StorageOf(item), $"{item.Groups}", $"{item.SizeBytes:N0}");
        }

        return table;
    }

    private static string StorageOf(BackupItem item) => item.Machine.Storage.ToString().ToLowerInvariant();

    /// <summary>Prints a line to standard error every second, and one at the end.</summary>
    private sealed class ProgressLines : IProgress<BackupProgress>
    {
        private readonly Stopwatch _sinceLast = Stopwatch.StartNew();

        public void Report(BackupProgress value)
        {
            if (_sinceLast.Elapsed >= TimeSpan.FromSeconds(1) || value.GroupsDone == value.Groups)
            {
                _sinceLast.Restart();
                Console.Error.WriteLine($"{value.GroupsDone} of {value.Groups} groups, {value.WrittenBytes / (1024.0 * 1024):N1} MiB");
            }
        }
    }
}
