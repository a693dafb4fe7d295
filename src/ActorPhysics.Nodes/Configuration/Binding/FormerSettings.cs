using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Configuration.Hocon;

namespace ActorPhysics.Nodes.Configuration.Binding;

/// <summary>
/// The names that the Akka.NET host of release 0.1.0 had for some settings. They are refused by name, because that host
/// only warns of an unknown key, and the setting would fall back to its default.
/// </summary>
internal static class FormerSettings
{
    /// <summary>
    /// The one former name that is still read. The logs of release 0.1.0 must replay under the timeout that this key
    /// gave, and that release ignored the present name. So the two names do not mean the same.
    /// </summary>
    private const string SessionTimeout = "protocol.session-timeout";

    private const string Root = NodeOptions.SectionName;
    private const string PresentSessionTimeout = "protocol.session.timeout";

    private static readonly (string Former, string Present, string Unit)[] Refused =
    [
        ("protocol.max-command-bytes", "limits.max-command-bytes", ""),
        ("protocol.max-waiting-requests", "limits.max-waiting-requests", ""),
        ("protocol.lease.max-clock-drift-ppm", "protocol.lease.max-clock-drift", " ppm"),
        ("snapshots.part-bytes", "snapshots.chunk-bytes", ""),
    ];

    /// <summary>Returns the section without any former name.</summary>
    public static HoconObject Resolve(HoconObject section, SettingFindings findings)
    {
        foreach ((string former, string present, string unit) in Refused)
        {
            if (section.Find(former) is { } given)
            {
                string line = $"{Root}.{present} = {section.TextAt(former)}{unit}";
                findings.Add($"{Root}.{former}", given.Location, $"this name is no longer read; write `{line}`");
                section = section.With(former, null);
            }
        }

        return MoveSessionTimeout(section, findings);
    }

    private static HoconObject MoveSessionTimeout(HoconObject section, SettingFindings findings)
    {
        if (section.Find(SessionTimeout) is not { } given)
        {
            return section;
        }

        string? present = section.TextAt(PresentSessionTimeout);
        bool isSetToo = present != OptionsReader.Defaults.TextAt(PresentSessionTimeout);
        if (isSetToo && present != section.TextAt(SessionTimeout))
        {
            string message = $"overrides {Root}.{PresentSessionTimeout}, which is the same setting";
            findings.Warnings.Add(new ConfigurationError(given.Location, $"{Root}.{SessionTimeout}", message));
        }

        return section.With(SessionTimeout, null).With(PresentSessionTimeout, given);
    }
}
