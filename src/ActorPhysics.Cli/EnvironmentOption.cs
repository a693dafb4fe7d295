using System.CommandLine;

namespace ActorPhysics.Cli;

/// <summary>Options whose default comes from the environment: <c>--key</c> from <c>ACTORPHYSICS_KEY</c>.</summary>
internal static class EnvironmentOption
{
    public static Option<string> Create(string name, string description, string fallback = "", params string[] aliases)
    {
        string variable = "ACTORPHYSICS_" + name.TrimStart('-').Replace('-', '_').ToUpperInvariant();
        return new Option<string>(name, aliases)
        {
            Description = $"{description} Also {variable}.",
            DefaultValueFactory = _ => Read(variable) ?? fallback,
        };
    }

    /// <summary>An empty variable counts as unset.</summary>
    public static string? Read(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } value ? value : null;
}
