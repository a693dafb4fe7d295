using System.Reflection;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Hosting.Configuration.Binding;
using Microsoft.Extensions.Configuration;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Applies the configuration's section <c>Physics</c> to the options, and explains its mistakes.</summary>
internal static class OptionBinder
{
    public const string Section = "Physics";

    /// <exception cref="PhysicsConfigurationException">A key is no option, or a list is given as one value.</exception>
    public static void Override(ActorPhysicsOptions options, IConfigurationSection settings)
    {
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

    /// <summary>Keys such as <c>Physics_NodeId</c>, which name an option but miss its section.</summary>
    public static IEnumerable<string> FindKeysOutsideSection(IConfiguration configuration)
    {
        var options = typeof(ActorPhysicsOptions).GetProperties().Select(option => option.Name).ToHashSet(StringComparer.OrdinalIgnoreCase);
        return configuration.GetChildren().Select(setting => setting.Key).Where(key =>
            key.Split('_', '.') is [var section, var option, ..]
            && section.Equals(Section, StringComparison.OrdinalIgnoreCase)
            && options.Contains(option));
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
