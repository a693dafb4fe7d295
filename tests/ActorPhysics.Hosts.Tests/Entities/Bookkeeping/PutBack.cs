using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <summary>Exports entities from a backup, and imports them into the running cluster.</summary>
internal sealed class PutBack(Site site, Backup backup, Random random, Action<string> log)
{
    /// <summary>Only a process gets its timers back from its state. Any other entity would stand still without them.</summary>
    private static readonly (string Type, bool NeedsTimers)[] Types =
    [
        ("invoice", false), ("booking", false), ("part", false), ("subscription", true), ("meter", true), ("run", true),
        ("actorphysics.schedule", true),
    ];

    /// <summary>Puts back most of the entities that cause charges, so that they do their work again.</summary>
    public async Task RepeatWorkAsync()
    {
        List<string> lines = [];
        foreach ((string type, bool needsTimers) in Types)
        {
            CliResult export = await site.ExportAsync(backup, type);
            foreach (JsonObject line in LinesOf(export))
            {
                string entity = $"{type}/{line["id"]}";
                if (random.OneIn(4) || export.Errors.Contains($"check {entity}:", StringComparison.Ordinal))
                {
                    continue;
                }

                bool dropsTimers = !needsTimers && random.OneIn(2) && line.Remove("timers");
                log($"  {entity} {(dropsTimers ? "without" : "with")} its timers: {line["state"]!.ToJsonString()}");
                lines.Add(line.ToJsonString());
            }
        }

        CliResult import = await site.ImportAsync(lines);
        Assert.True(import.ExitCode == 0, import.ToString());
    }

    /// <summary>Puts back the leases and their tenants in either order, as one file or as two. No rent may be under way.</summary>
    /// <param name="repeatRents">Waits for the repeats that follow an import without a pause.</param>
    public async Task PutBackBothSidesAsync(Func<Task> repeatRents)
    {
        bool isOneFile = random.OneIn(3);
        bool pauses = !isOneFile && random.OneIn(2);
        log($"  both sides {(isOneFile ? "as one file" : pauses ? "within a pause" : "one after the other")}");
        List<JsonObject[]> files = [];
        foreach (string type in random.Shuffled(["lease", "tenant"]))
        {
            files.Add([.. LinesOf(await site.ExportAsync(backup, type))]);
            Array.ForEach(files[^1], line => log($"  {line["type"]}/{line["id"]}: {line["state"]!.ToJsonString()}"));
        }

        if (isOneFile)
        {
            files = [[.. files.SelectMany(lines => lines)]];
        }
        else if (pauses)
        {
            await site.OutboxAsync("pause", "--timers");
        }

        foreach (JsonObject[] lines in files)
        {
            CliResult import = await site.ImportAsync(lines.Select(line => line.ToJsonString()));
            Assert.True(import.ExitCode == 0, import.ToString());
            await (isOneFile || pauses ? Task.CompletedTask : repeatRents());
        }
    }

    /// <summary>Tries to put back each customer whose line has one of these erased names.</summary>
    public async Task TryErasedAsync(IEnumerable<string> names)
    {
        string[] lines =
        [
            .. from line in LinesOf(await site.ExportAsync(backup, "customer"))
               where names.Contains((string?)line["state"]!["name"], StringComparer.Ordinal)
               select line.ToJsonString(),
        ];
        Assert.Contains($"0 changed, 0 unchanged, {lines.Length} refused", (await site.ImportAsync(lines)).Output, StringComparison.Ordinal);
    }

    private static IEnumerable<JsonObject> LinesOf(CliResult export) =>
        export.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!.AsObject());
}
