using System.Reflection;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Configuration.Hocon;
using ActorPhysics.Nodes.Configuration.Hocon;
using Microsoft.Extensions.Configuration;

namespace ActorPhysics.Nodes.Configuration.Binding;

/// <summary>From text or from an <see cref="IConfiguration"/> to checked options: merge over the reference, bind, check what fits together.</summary>
internal static class OptionsReader
{
    /// <summary>What locations call the file with the defaults, which is a resource of this assembly.</summary>
    public const string ReferenceName = "actorphysics.reference.conf";

    private static readonly Lazy<HoconInput> Reference = new(LoadReference);

    // Environment variables are the user's to refer to; the defaults are the same everywhere.
    private static readonly Lazy<HoconObject> DefaultSection = new(() =>
        Section(HoconReader.Read([Reference.Value], new HoconReaderOptions { EnvironmentVariable = _ => null })));

    /// <summary>The defaults, as written in the reference file.</summary>
    public static HoconObject Defaults => DefaultSection.Value;

    public static NodeOptions Read(HoconInput input, HoconReaderOptions? reader)
    {
        var findings = new SettingFindings();
        HoconObject root = HoconReader.Read([Reference.Value, input], (reader ?? new HoconReaderOptions()) with { Warn = findings.Warnings.Add });
        MisplacedSettings.Check(root, Section(root), Defaults, findings);
        return Bind(Section(root), findings);
    }

    public static NodeOptions Read(IConfiguration configuration)
    {
        var findings = new SettingFindings();
        findings.Warnings.AddRange((configuration as IConfigurationRoot)?.Providers.OfType<HoconConfigurationProvider>().SelectMany(file => file.Warnings) ?? []);
        HoconObject section = ConfigurationTree.Of(configuration, [NodeOptions.SectionName]).Find(NodeOptions.SectionName) is HoconObject given ? given.MergedOver(Defaults) : Defaults;
        IEnumerable<string> suspects =
            configuration.GetChildren().Where(MayBeOurs).Select(each => each.Key.ToLowerInvariant());
        HoconObject others =
            ConfigurationTree.Of(configuration, Defaults.Fields.Select(field => field.Key).Concat(suspects));
        MisplacedSettings.Check(others, section, Defaults, findings);
        IEnumerable<string> joined = Defaults.Fields.Select(field => $"{NodeOptions.SectionName}_{field.Key}");
        foreach (string key in joined.Where(key => configuration.GetSection(key).GetChildren().Any()))
        {
            findings.Add(key, default, "has no effect; separate the parts of a key by two underscores");
        }

        return Bind(section, findings, emptyTextIsEmptyList: true);
    }

    /// <param name="section">The section <c>actorphysics</c>, merged over the defaults.</param>
    /// <exception cref="ConfigurationException">It has mistakes, or <paramref name="findings"/> had some already.</exception>
    public static NodeOptions Bind(HoconObject section, SettingFindings findings, bool emptyTextIsEmptyList = false)
    {
        section = FormerSettings.Resolve(section, findings);
        var options = (NodeOptions?)new OptionsBinder(findings, emptyTextIsEmptyList).Bind(typeof(NodeOptions), NodeOptions.SectionName, section, Defaults, section.Location);
        if (options is not null)
        {
            options = CommandLimit.FitDefault(options);
            new NodeOptionsValidator(options, findings).Validate();
        }

        return findings.Errors.Count == 0
            ? options! with { Warnings = [.. findings.Warnings] }
            : throw new ConfigurationException(
                findings.Errors.OrderBy(error => error.Location.File, StringComparer.Ordinal).ThenBy(error => error.Location.Line));
    }

    public static HoconObject Section(HoconObject root)
    {
        root.TryGet(NodeOptions.SectionName, out HoconField? field);
        return field!.Value as HoconObject
            ?? throw new ConfigurationException(field.Location, NodeOptions.SectionName, $"must be an object, not {field.Value.Kind}");
    }

    /// <summary>
    /// Whether a section may be ours under a wrong name, or hold ours. All others are the application's.
    /// </summary>
    private static bool MayBeOurs(IConfigurationSection section)
    {
        const string Root = NodeOptions.SectionName;
        bool HasOurKeys(IConfigurationSection each) =>
            Defaults.Fields.Any(field => each.GetSection(field.Key).Exists());

        return (HasOurKeys(section) && Spelling.Nearest(section.Key, [Root]) is not null)
            || HasOurKeys(section.GetSection(Root));
    }

    private static HoconInput LoadReference()
    {
        using Stream resource = Assembly.GetExecutingAssembly().GetManifestResourceStream(ReferenceName)
            ?? throw new InvalidOperationException($"the resource {ReferenceName} is missing from the assembly");
        using var reader = new StreamReader(resource);
        return new HoconInput(ReferenceName, reader.ReadToEnd());
    }
}
