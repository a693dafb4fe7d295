using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Configuration.Hocon;

namespace ActorPhysics.Nodes.Configuration.Binding;

/// <summary>Finds settings that are spelt right and stand in the wrong section, where they would silently leave the node on its defaults.</summary>
internal static class MisplacedSettings
{
    private const string Root = NodeOptions.SectionName;

    // Applications commonly have sections of their own with the other names, such as "metrics".
    private static readonly string[] DistinctiveSections =
        ["cluster", "node", "config", "groups", "group-defaults", "spaces", "effects", "listen", "transport", "journal", "snapshot-store", "snapshots", "protocol"];

    /// <summary>The full key of a setting with this name, unless the name is a single word that several settings have.</summary>
    public static string? HomeOf(string name, HoconObject defaults)
    {
        string[] homes = [.. defaults.Leaves(Root).Select(leaf => leaf.Path).Where(path => path.EndsWith($".{name}", StringComparison.Ordinal))];
        return homes.Length == 1 || name.Contains('-', StringComparison.Ordinal) ? homes.FirstOrDefault() : null;
    }

    /// <param name="root">The whole configuration, which may also hold the application's settings.</param>
    /// <param name="section">Our section, merged over <paramref name="defaults"/>.</param>
    public static void Check(HoconObject root, HoconObject section, HoconObject defaults, SettingFindings findings)
    {
        bool IsDefault(string path) => section.Find(path).Render() == defaults.Find(path).Render();

        bool hasNoSection = section.Render() == defaults.Render();
        foreach (HoconField field in root.Fields.Where(field => field.Key != Root))
        {
            string key = new KeyPath([field.Key]).ToString();
            bool isMisspelt = Spelling.Nearest(field.Key, [Root]) is not null && (!findings.IsAkka || defaults.Fields.Any(known => field.Value.Find(known.Key) is not null));
            bool isMisnamed = hasNoSection && (field.Value.Find("cluster") ?? field.Value.Find("node")) is HoconObject
                && field.Value.Leaves("").All(leaf => defaults.Find(leaf.Path.TrimStart('.')) is not null);
            if (isMisspelt || isMisnamed)
            {
                findings.Add(key, field.Location, $"unknown key; did you mean `{Root}`?");
            }
            else if (field.Key.StartsWith($"{Root}.", StringComparison.Ordinal))
            {
                findings.Add(key, field.Location, "a quoted path is a single key; remove the quotes");
            }
            else if (field.Value.Find(Root) is HoconObject && (hasNoSection || field.Key == "akka"))
            {
                findings.Add($"{key}.{Root}", field.Location, $"`{Root}` belongs at the top level, not inside `{key}`");
            }

            // A setting that is also made inside the section may be the source of a substitution.
            (string Path, HoconValue Value)[] leaves = [.. field.Value.Leaves(field.Key)];
            (string Path, HoconValue Value)[] ours = [.. leaves.Where(leaf => defaults.Find(leaf.Path) is { } known && HasShapeOf(known, leaf.Value))];
            if (ours.FirstOrDefault(leaf => IsDefault(leaf.Path) && leaf.Value.Render() != section.Find(leaf.Path).Render()).Path is not { } lost)
            {
                continue;
            }

            string problem = $"has no effect outside `{Root} {{ }}`; did you mean `{Root}.{lost}`?";
            if (DistinctiveSections.Contains(field.Key, StringComparer.Ordinal) && (hasNoSection || ours.Length == leaves.Length))
            {
                findings.Add(lost, field.Location, problem);
            }
            else
            {
                findings.Warnings.Add(new ConfigurationError(field.Location, lost, problem));
            }
        }
    }

    private static bool HasShapeOf(HoconValue known, HoconValue value) =>
        known is HoconArray ? value is HoconArray list && list.Items.All(item => item is HoconObject) : known is not HoconObject;
}
