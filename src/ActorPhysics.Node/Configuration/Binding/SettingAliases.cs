using ActorPhysics.Hosting.Configuration.Hocon;

namespace ActorPhysics.Hosting.Configuration.Binding;

/// <summary>The names that the Akka.NET host of release 0.1.0 had for some settings. Both hosts read them.</summary>
internal static class SettingAliases
{
    private const string Root = NodeOptions.SectionName;

    private static readonly (string Section, string Name, string Key, string Unit)[] All =
    [
        ("protocol", "max-command-bytes", "limits.max-command-bytes", ""),
        ("protocol", "max-waiting-requests", "limits.max-waiting-requests", ""),
        ("protocol", "session-timeout", "protocol.session.timeout", ""),
        ("protocol.lease", "max-clock-drift-ppm", "protocol.lease.max-clock-drift", " ppm"),
        ("snapshots", "part-bytes", "snapshots.chunk-bytes", ""),
    ];

    public static IEnumerable<string> In(string path) => All.Where(alias => path == $"{Root}.{alias.Section}").Select(alias => alias.Name);

    /// <summary>Moves each alias's value to the documented key. If both are set the alias wins, as it did in that release.</summary>
    public static HoconObject Resolve(HoconObject section, Findings findings)
    {
        foreach ((string parent, string name, string key, string unit) in All)
        {
            if (section.Find($"{parent}.{name}") is not { } given)
            {
                continue;
            }

            HoconValue value = given is HoconScalar scalar ? new HoconScalar(given.Location, scalar.Text + unit) : given;
            if (section.TextAt(key) != OptionsReader.Defaults.TextAt(key) && section.Find(key).Render() != value.Render())
            {
                findings.Warnings.Add(new ConfigurationError(given.Location, $"{Root}.{parent}.{name}", $"overrides {Root}.{key}, which is the same setting"));
            }

            section = section.With($"{parent}.{name}", null).With(key, value);
        }

        return section;
    }
}
