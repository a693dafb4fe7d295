using System.IO.Hashing;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Runtime.InteropServices;

namespace ActorPhysics.Entities.Server;

/// <summary>Names the build of the assemblies that hold an application's entities.</summary>
internal static class ApplicationBuild
{
    private const int ShownDigits = 8;

    private static readonly Lazy<Guid[]> Libraries = new(ReadLibraries);

    /// <summary>Such as "Billing 1.4.0 (9f31c2aa)". The digits differ whenever the code does, even if nobody sets a version.</summary>
    public static string Describe(IEnumerable<Assembly> assemblies) =>
        string.Join(", ", assemblies.Except([typeof(Entity).Assembly]).Select(Describe).Order(StringComparer.Ordinal));

    /// <summary>It differs whenever these assemblies, the program or a library in its folder do, since any of them may hold a fix.</summary>
    public static ulong Identify(IEnumerable<Assembly> assemblies)
    {
        IEnumerable<Assembly> loaded = assemblies.Append(Assembly.GetEntryAssembly()).OfType<Assembly>();
        Guid[] modules = [.. loaded.Select(each => each.ManifestModule.ModuleVersionId).Union(Libraries.Value).Order()];
        return XxHash3.HashToUInt64(MemoryMarshal.AsBytes(modules.AsSpan()));
    }

    private static Guid[] ReadLibraries() => Directory.Exists(AppContext.BaseDirectory)
        ? Array.ConvertAll(Directory.GetFiles(AppContext.BaseDirectory, "*.dll", new EnumerationOptions { IgnoreInaccessible = true }), ModuleOf)
        : [];

    /// <summary>Empty for a file that is no assembly.</summary>
    private static Guid ModuleOf(string path)
    {
        try
        {
            using var file = new PEReader(File.OpenRead(path));
            return file.HasMetadata && file.GetMetadataReader() is var metadata ? metadata.GetGuid(metadata.GetModuleDefinition().Mvid) : Guid.Empty;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or BadImageFormatException)
        {
            return Guid.Empty;
        }
    }

    private static string Describe(Assembly assembly)
    {
        string version = assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion
            ?? $"{assembly.GetName().Version}";
        return $"{assembly.GetName().Name} {version} ({assembly.ManifestModule.ModuleVersionId.ToString("N")[..ShownDigits]})";
    }
}
