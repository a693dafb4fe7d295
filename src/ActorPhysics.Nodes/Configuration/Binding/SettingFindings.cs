using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Configuration.Hocon;

namespace ActorPhysics.Nodes.Configuration.Binding;

/// <summary>What was found while a configuration was read: where each key was written, and what is wrong.</summary>
/// <param name="akkaDefaults">Our section of akka-reference.conf if the settings are an Akka.NET node's, otherwise null.</param>
internal sealed class SettingFindings(HoconObject? akkaDefaults = null)
{
    private readonly Dictionary<string, SourceLocation> _locations = new(StringComparer.Ordinal);
    private readonly List<ConfigurationError> _errors = [];
    private readonly List<string> _wrong = [];

    public IReadOnlyList<ConfigurationError> Errors => _errors;

    public List<ConfigurationError> Warnings { get; } = [];

    /// <summary>Whether the settings are an Akka.NET node's. That host has always accepted some that the standalone host refuses, and only warns of them.</summary>
    public bool IsAkka => akkaDefaults is not null;

    /// <summary>Whether the host accepts any name and any positive number for a key.</summary>
    public bool IsUnrestricted(string key) => AkkaDefaultOf(key.Split('[')[0]) is not null;

    public void Warn(string key, string message) => Warnings.Add(new ConfigurationError(_locations.GetValueOrDefault(key), key, message));

    /// <summary>Reports the keys of a section that are not known. Akka.NET applications may keep keys of their own there, unless they resemble ours.</summary>
    public void CheckKeys(string path, HoconObject section, IReadOnlyCollection<string> known)
    {
        string[] candidates = [.. known, .. (AkkaDefaultOf(path) as HoconObject)?.Fields.Select(field => field.Key) ?? []];
        foreach (HoconField field in section.Fields.Where(field => !known.Contains(field.Key, StringComparer.Ordinal)))
        {
            string key = $"{path}.{new KeyPath([field.Key])}";
            string? meant = Spelling.Nearest(field.Key, candidates)
                ?? candidates.FirstOrDefault(name => name.Split('-').Contains(field.Key, StringComparer.Ordinal))
                ?? MisplacedSettings.HomeOf(field.Key, akkaDefaults ?? OptionsReader.Defaults);

            // An ignored key under `access` would grant more than was meant.
            if (meant is null && IsAkka && !IsWithin(path, $"{NodeOptions.SectionName}.access"))
            {
                Warnings.Add(new ConfigurationError(field.Location, key, $"unknown key, ignored; the keys here are {string.Join(", ", known)}"));
            }
            else
            {
                Add(key, field.Location, meant is null ? "unknown key" : $"unknown key; did you mean `{meant}`?");
            }
        }
    }

    public void Saw(string key, SourceLocation location) => _locations[key] = location;

    /// <summary>Whether an element of a list has this key from the list's defaults.</summary>
    public bool IsInherited(string key, string defaultKey) => _locations.TryGetValue(defaultKey, out SourceLocation source) && source == _locations.GetValueOrDefault(key);

    public void Add(string key, SourceLocation location, string message)
    {
        _wrong.Add(key);
        _errors.Add(new ConfigurationError(location, key, message));
    }

    /// <summary>
    /// Reports that several keys do not fit together, at the first of them that the user wrote: nobody can repair a default.
    /// Says nothing when one of them is wrong by itself, because its value is then not what the user meant.
    /// </summary>
    public void Conflict(string message, params ReadOnlySpan<string> keys)
    {
        string? blamed = null;
        foreach (string key in keys)
        {
            if (_wrong.Exists(wrong => IsWithin(wrong, key) || IsWithin(key, wrong)))
            {
                return;
            }

            bool isUsers = _locations.TryGetValue(key, out SourceLocation location) && location.File != OptionsReader.ReferenceName;
            blamed ??= isUsers ? key : null;
        }

        blamed ??= keys[0];
        _errors.Add(new ConfigurationError(_locations.GetValueOrDefault(blamed), blamed, message));
    }

    private HoconValue? AkkaDefaultOf(string key) => key.Split('.', 2) is [_, string inner] ? akkaDefaults?.Find(inner) : akkaDefaults;

    private static bool IsWithin(string key, string section) =>
        key.StartsWith(section, StringComparison.Ordinal) && (key.Length == section.Length || key[section.Length] is '.' or '[');
}
