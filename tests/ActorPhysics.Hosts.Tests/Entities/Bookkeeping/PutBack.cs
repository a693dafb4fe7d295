using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <summary>Exports entities from a backup, and imports them into the running cluster.</summary>
internal sealed class PutBack(Site site, Backup backup, Random random, Action<string> log)
{
    private static readonly string[] Types =
        ["invoice", "booking", "part", "subscription", "meter", "run", "actorphysics.schedule", "lease", "tenant"];

    /// <summary>Puts back most of the entities that cause charges, so that they do their work again.</summary>
    public async Task RepeatWorkAsync()
    {
        List<JsonObject> exported = [];
        foreach (string type in Types)
        {
            exported.AddRange(LinesOf(await site.ExportAsync(backup, type)));
        }

        // A lease and its tenant have one id, and go back together.
        JsonObject[] lines =
            [.. exported.GroupBy(line => $"{line["id"]}").Where(_ => !random.OneIn(4)).SelectMany(same => same)];
        Array.ForEach(lines, line => log($"  {line["type"]}/{line["id"]}: {line["state"]?.ToJsonString()}"));

        CliResult import = await site.ImportAsync(lines.Select(line => line.ToJsonString()));
        Assert.True(import.ExitCode == 0, import.ToString());
    }

    /// <summary>Tries to put back each customer whose line has one of these erased names.</summary>
    public async Task TryErasedAsync(IEnumerable<string> names)
    {
        string[] lines =
        [
            .. from line in LinesOf(await site.ExportAsync(backup, "customer"))
               where names.Contains((string?)line["state"]?["name"], StringComparer.Ordinal)
               select line.ToJsonString(),
        ];
        if (lines is not [])
        {
            Assert.StartsWith($"0 put back, {lines.Length} refused", (await site.ImportAsync(lines)).Output);
        }
    }

    private static IEnumerable<JsonObject> LinesOf(CliResult export) =>
        export.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!.AsObject());
}
