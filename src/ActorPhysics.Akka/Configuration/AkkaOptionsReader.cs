using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Configuration.Binding;
using ActorPhysics.Nodes.Configuration.Hocon;
using Akka.Persistence.Sql;
using AkkaHocon = Akka.Configuration.Hocon;
using Config = Akka.Configuration.Config;

namespace ActorPhysics.Akka.Configuration;

/// <summary>Reads <see cref="NodeOptions"/> from an actor system's configuration, with the binder and the validator that the standalone host uses.</summary>
internal sealed class AkkaOptionsReader
{
    private const string Root = NodeOptions.SectionName;

    /// <summary>Settings of this host alone. <see cref="PhysicsSettings"/> and Akka read them.</summary>
    private static readonly string[] HostKeys =
    [
        "node.restart-pause", "node.independent", "node.direct-link", "node.stays-in-minority", "node.needs-remote-tls", "node.forms-alone",
        "persistence", "journal", "snapshot-store", "wal", "dispatcher",
    ];

    private static readonly string[] StandaloneKeys = ["node.data-dir", "listen.address"];

    private readonly HashSet<string> _substituted = new(StringComparer.Ordinal);
    private readonly HoconObject _reference;
    private readonly SettingFindings _findings;

    public AkkaOptionsReader()
    {
        _reference = OptionsReader.Section(TreeOf(PhysicsSettings.SharedReference));
        _findings = new SettingFindings(_reference);
    }

    /// <exception cref="ConfigurationException">The settings have mistakes: all of them are listed.</exception>
    public NodeOptions Read(Config system)
    {
        HoconObject root = TreeOf(system);
        HoconObject defaults = _reference.MergedOver(OptionsReader.Defaults);
        HoconObject section = OptionsReader.Section(root).MergedOver(defaults);
        MisplacedSettings.Check(root, section, defaults, _findings);
        CheckHostKeys(OptionsReader.Section(root));
        section = Normalize(WithoutForeignKeys(section, defaults));
        return OptionsReader.Bind(section.MergedOver(OptionsReader.Defaults), _findings);
    }

    private void CheckHostKeys(HoconObject section)
    {
        HoconObject plugins = TreeOf(SqlPersistence.DefaultConfiguration.WithFallback(global::Akka.Persistence.Persistence.DefaultConfig()));
        foreach (string key in (string[])["persistence", "journal", "snapshot-store", "wal"])
        {
            HoconValue?[] sources = [_reference.Find(key), plugins.Find($"akka.persistence.{key}.sql"), plugins.Find($"akka.persistence.{key}-plugin-fallback")];
            if (section.Find(key) is not HoconObject given)
            {
                _findings.Add($"{Root}.{key}", default, "must be an object");
            }
            else if (given.TextAt("class") == _reference.TextAt($"{key}.class"))
            {
                _findings.CheckKeys(
                    $"{Root}.{key}",
                    given.With(given.TextAt("table-mapping") ?? "default", null),
                    [.. sources.OfType<HoconObject>().SelectMany(source => source.Fields).Select(field => field.Key).Distinct(StringComparer.Ordinal)]);
                foreach (HoconField field in given.Fields.Where(field => !IsNumber(given.TextAt(field.Key)) && sources.Any(source => IsNumber(source?.TextAt(field.Key)))))
                {
                    _findings.Add($"{Root}.{key}.{field.Key}", default, "must be a number");
                }
            }
        }

        foreach (string key in StandaloneKeys.Where(key => section.Find(key) is HoconScalar))
        {
            _findings.Warn($"{Root}.{key}", "has no effect in Akka.NET: data goes to journal.connection-string, and clients to node.client-address");
        }
    }

    private static bool IsNumber(string? text) => UnitText.TryParseNumber(text ?? "", out _);

    // Besides the host's keys, the section may hold the application's persistence plugins and the sources of its substitutions.
    private HoconObject WithoutForeignKeys(HoconObject section, HoconObject defaults)
    {
        IEnumerable<string> plugins = section.Fields.Where(field => field.Value.Find("class") is not null).Select(field => field.Key);
        IEnumerable<string> sources = _substituted.Where(path => path.StartsWith($"{Root}.", StringComparison.Ordinal)).Select(path => path[(Root.Length + 1)..]);
        return plugins.Concat(sources).Where(key => defaults.Find(key) is null).Concat(HostKeys).Concat(StandaloneKeys).Aggregate(section, (rest, key) => rest.With(key, null));
    }

    private static HoconObject Normalize(HoconObject section)
    {
        // In akka-reference.conf, 0 stands for "no limit".
        const string EveryEntries = "snapshots.every-entries";
        section = section.TextAt(EveryEntries) is "0" ? section.With(EveryEntries, ValueOf(null)) : section;
        section = section.TextAt("node.zone") is "" ? section.With("node.zone", ValueOf(null)) : section;
        section = EditList(section, "cluster.nodes", items => items.Select(node => Named(node, "node-")));
        section = EditList(section, "groups", items => items.Select(group => Named(group, "g")));
        return EditList(section, "effects.destinations", items => items.Where(destination => destination.Find("actor") is null));
    }

    private static HoconObject EditList(HoconObject section, string key, Func<IEnumerable<HoconValue>, IEnumerable<HoconValue>> edit) =>
        section.Find(key) is HoconArray list ? section.With(key, new HoconArray(default, [.. edit(list.Items)])) : section;

    private static HoconValue Named(HoconValue item, string prefix) =>
        item is HoconObject fields && item.Find("name") is null ? fields.With("name", ValueOf(prefix + item.TextAt("id")?.TrimStart('0'))) : item;

    private HoconObject TreeOf(Config config) => (HoconObject)TreeOf(config.Root, enclosing: []);

    // Akka keeps no file names or line numbers. Its substitutions are lazy and may form a cycle: it resolves ${?NAME} to the whole file.
    private HoconValue TreeOf(AkkaHocon.HoconValue value, AkkaHocon.HoconValue[] enclosing)
    {
        string[] sources = [.. value.Values.OfType<AkkaHocon.HoconSubstitution>().Select(substitution => substitution.Path)];
        _substituted.UnionWith(sources);
        AkkaHocon.HoconValue[] path = [.. enclosing, value];
        return enclosing.Contains(value) || sources.Any(string.IsNullOrEmpty) ? new HoconObject(default, [])
            : value.IsObject() ? new HoconObject(default, value.GetObject().Items.Select(item => new HoconField(item.Key, default, TreeOf(item.Value, path))))
            : value.IsString() ? ValueOf(value.GetString())
            : new HoconArray(default, [.. value.GetArray().Where(item => item.Values.Count > 0).Select(item => TreeOf(item, path))]);
    }

    private static HoconValue ValueOf(string? text) => text is null ? new HoconNull(default) : new HoconScalar(default, text);
}
