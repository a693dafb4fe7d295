using System.Reflection;

namespace ActorPhysics.Entities.Runtime;

/// <summary>Names the build of the assemblies that hold an application's entities.</summary>
internal static class ApplicationBuild
{
    private const int ShownDigits = 8;

    /// <summary>Such as "Billing 1.4.0 (9f31c2aa)". The digits differ whenever the code does, even if nobody sets a version.</summary>
    public static string Describe(IEnumerable<Assembly> assemblies) =>
        string.Join(", ", assemblies.Except([typeof(Entity).Assembly]).Select(Describe).Order(StringComparer.Ordinal));

    private static string Describe(Assembly assembly)
    {
        string version = assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion
            ?? $"{assembly.GetName().Version}";
        return $"{assembly.GetName().Name} {version} ({assembly.ManifestModule.ModuleVersionId.ToString("N")[..ShownDigits]})";
    }
}
