using System.Reflection;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Nodes.Configuration.Binding;
using Microsoft.Extensions.Configuration;

namespace ActorPhysics.AspNetCore;

/// <summary>Applies the configuration's section <c>Physics</c> to the options, and explains its mistakes.</summary>
internal static class OptionBinder
{
    public const string Section = "Physics";

    private static readonly HashSet<string> MayBeEmpty =
        new([Section, "Zone", "RestoreFrom", "RestoreTo", "RestoreHeld", "Nodes", "Admins", "Tls"],
            StringComparer.OrdinalIgnoreCase);

    // For any other option, null takes back what an earlier file has set.
    private static readonly HashSet<string> NeedValues =
        new(["DataDirectory", "WalDirectory", "ConnectionString", "Archive"], StringComparer.OrdinalIgnoreCase);

    /// <exception cref="PhysicsConfigurationException">
    /// A key is no option, a value is missing, or a list is given as one value.
    /// </exception>
    public static void Override(ActorPhysicsOptions options, IConfigurationSection settings)
    {
        if (FindMissingValue(settings) is { } missing)
        {
            throw new PhysicsConfigurationException(missing);
        }

        // The binder would append to these lists.
        if (settings.GetSection("Nodes").Exists())
        {
            options.Nodes = [];
        }

        if (options.Tls is not null && settings.GetSection("Tls:Admins").Exists())
        {
            options.Tls.Admins = [];
        }

        try
        {
            settings.Bind(options, binder => binder.ErrorOnUnknownConfiguration = true);
        }
        catch (InvalidOperationException) when (FindMistakes(settings, typeof(ActorPhysicsOptions)).ToArray() is [_, ..] mistakes)
        {
            throw new PhysicsConfigurationException(string.Join(' ', mistakes));
        }
    }

    /// <summary>
    /// An empty value comes from a variable that is not set, and the binder would take it for the default.
    /// </summary>
    private static string? FindMissingValue(IConfigurationSection setting)
    {
        if (setting.GetChildren().ToArray() is [_, ..] children)
        {
            return children.Select(FindMissingValue).FirstOrDefault(found => found is not null);
        }

        bool isMissing = setting.Value is null
            ? NeedValues.Contains(setting.Key)
            : setting.Value.Length == 0 && !MayBeEmpty.Contains(setting.Key);
        if (!isMissing)
        {
            return null;
        }

        string remedy =
            setting.Key.Equals("Archive", StringComparison.OrdinalIgnoreCase) ? "write 'none'" : "remove it";
        return $"{setting.Path} is {(setting.Value is null ? "null" : "empty")}. Give it a value, or {remedy}.";
    }

    private static IEnumerable<string> FindMistakes(IConfigurationSection section, Type type)
    {
        Dictionary<string, PropertyInfo> known = type.GetProperties().ToDictionary(option => option.Name, StringComparer.OrdinalIgnoreCase);
        foreach (IConfigurationSection setting in section.GetChildren())
        {
            if (!known.TryGetValue(setting.Key, out PropertyInfo? option))
            {
                yield return Spelling.Nearest(setting.Key, known.Keys) is { } meant
                    ? $"{setting.Path} is not an option. Did you mean {section.Path}:{meant}?"
                    : $"{setting.Path} is not an option: see docs/reference/options.md.";
            }
            else if (option.PropertyType == typeof(IList<string>) && !string.IsNullOrEmpty(setting.Value))
            {
                yield return $"{setting.Path} is a list. Give its items as {setting.Path}:0, {setting.Path}:1 and so on.";
            }
            else if (option.PropertyType == typeof(ActorPhysicsTlsOptions))
            {
                foreach (string mistake in FindMistakes(setting, option.PropertyType))
                {
                    yield return mistake;
                }
            }
        }
    }
}
