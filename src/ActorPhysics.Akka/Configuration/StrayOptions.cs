using System.Collections;
using System.Reflection;
using ActorPhysics.Nodes.Configuration.Binding;
using Microsoft.Extensions.Configuration;

namespace ActorPhysics.Akka.Configuration;

/// <summary>
/// Finds options in the host's configuration that are meant for the node and have not reached it, because their
/// section is misnamed or misplaced, or their key has a wrong separator. Only a name that resembles <c>Physics</c>
/// counts, so the application's other sections are never looked at.
/// </summary>
internal sealed class StrayOptions(IConfiguration configuration, ActorPhysicsOptions options)
{
    private const string Section = "Physics";

    private static readonly string[] Names = [Section, "ActorPhysics"];
    private static readonly string[] Suffixes = ["Options", "Settings", "Config", "Configuration"];

    private static readonly Dictionary<string, PropertyInfo> Known =
        typeof(ActorPhysicsOptions).GetProperties().ToDictionary(each => each.Name, StringComparer.OrdinalIgnoreCase);

    /// <param name="checksSections">False if the application may have turned such a section into HOCON.</param>
    /// <exception cref="PhysicsConfigurationException">An option is lost.</exception>
    public void Check(bool checksSections)
    {
        IEnumerable<Stray> strays = configuration.GetChildren().SelectMany(InJoinedKey);
        strays = checksSections ? strays.Concat(InSectionsOf(configuration)) : strays;
        if (strays.FirstOrDefault(IsLost) is not { } lost)
        {
            return;
        }

        string key = $"{Section}:{lost.Option.Name}";
        throw new PhysicsConfigurationException(lost.Setting.Path.Equals(key, StringComparison.OrdinalIgnoreCase)
            ? $"{key} has no effect. Call builder.Configuration.Bind(\"{Section}\", physics) in WithActorPhysics."
            : $"{lost.Setting.Path} has no effect. Write {key}, with the section {Section} at the top level of "
                + $"appsettings.json, or {Section}__{lost.Option.Name} with two underscores in the environment.");
    }

    /// <summary>A key such as <c>Physics_NodeId</c>, <c>PHYSICS_NODES_0</c> or <c>Physics_Tls_Ca</c>.</summary>
    private static IEnumerable<Stray> InJoinedKey(IConfigurationSection setting)
    {
        string letters = string.Concat(setting.Key.Where(char.IsLetter));
        if (!letters.StartsWith(Section, StringComparison.OrdinalIgnoreCase))
        {
            return [];
        }

        string name = letters[Section.Length..];
        bool isOfTls = typeof(ActorPhysicsTlsOptions).GetProperties()
            .Any(each => name.Equals($"Tls{each.Name}", StringComparison.OrdinalIgnoreCase));
        return Known.TryGetValue(isOfTls ? "Tls" : name, out PropertyInfo? option) ? [new(setting, option)] : [];
    }

    private static IEnumerable<Stray> InSectionsOf(IConfiguration parent) =>
        parent.GetChildren().SelectMany(section => InSection(section).Concat(InSectionsOf(section)));

    /// <summary>A game's section <c>Physics</c> may share a key with ours, so most keys must be options.</summary>
    private static Stray[] InSection(IConfigurationSection section)
    {
        if (!ResemblesOurs(section.Key))
        {
            return [];
        }

        IConfigurationSection[] settings = [.. section.GetChildren()];
        Stray[] ours = [.. settings.Select(AsOption).OfType<Stray>()];
        return 2 * ours.Length > settings.Length ? ours : [];
    }

    /// <summary>
    /// A name that adds a word, such as <c>PhysicsDb</c>, is the application's, unless that word says nothing.
    /// </summary>
    private static bool ResemblesOurs(string name)
    {
        string letters = string.Concat(name.Where(char.IsLetter));
        string? start = Array.Find(Names, each => letters.StartsWith(each, StringComparison.OrdinalIgnoreCase));
        if (start is null)
        {
            return Spelling.Nearest(name, Names) is not null;
        }

        string rest = letters[start.Length..];
        return rest.Length <= 1 || Suffixes.Contains(rest, StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>The shape tells the option <c>Archive</c> from the section <c>archive</c> of a HOCON file.</summary>
    private static Stray? AsOption(IConfigurationSection setting)
    {
        if (Spelling.Nearest(setting.Key, Known.Keys) is not { } name)
        {
            return null;
        }

        bool takesChildren = name is nameof(ActorPhysicsOptions.Nodes) or nameof(ActorPhysicsOptions.Tls);
        return takesChildren || !setting.GetChildren().Any() ? new Stray(setting, Known[name]) : null;
    }

    private static IEnumerable<string> ValuesOf(IConfigurationSection setting) =>
        setting.AsEnumerable().Select(each => each.Value).OfType<string>().Where(value => value.Length > 0);

    /// <summary>
    /// The application may have read the key itself. The option is then set, and not by the right key.
    /// </summary>
    private bool IsLost(Stray stray)
    {
        string[] given = [.. ValuesOf(stray.Setting)];
        string[] right = [.. ValuesOf(configuration.GetSection($"{Section}:{stray.Option.Name}"))];
        bool isUnset = stray.Option.GetValue(options) is null or ICollection { Count: 0 };
        return given.Length > 0 && (isUnset || (right.Length > 0 && given.Except(right, StringComparer.Ordinal).Any()));
    }

    private sealed record Stray(IConfigurationSection Setting, PropertyInfo Option);
}
