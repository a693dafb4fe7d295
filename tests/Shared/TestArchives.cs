using System.Reflection;
using Xunit.Sdk;

namespace ActorPhysics.Testing;

public enum ArchiveKind
{
    Folder,
    S3,
    Azure,
}

/// <summary>Addresses of archives for tests. <c>.ci/object-stores</c> starts the servers, and sets the variables that hold their keys.</summary>
internal static class TestArchives
{
    public const string Bucket = "archives";

    /// <summary>The URL of a server; null if it was not started.</summary>
    public static string? EndpointOf(ArchiveKind kind) => Environment.GetEnvironmentVariable($"ACTORPHYSICS_TEST_{kind}".ToUpperInvariant());

    /// <summary>Why a test of this kind is skipped; null if it runs.</summary>
    public static string? ObstacleTo(ArchiveKind kind) =>
        kind == ArchiveKind.Folder || EndpointOf(kind) is not null ? null : $"no server for {kind} (.ci/object-stores starts one)";

    /// <summary>The address of an empty archive. It also works in child processes, which inherit the keys.</summary>
    /// <param name="folder">The test's own folder, which gets the archive of the kind <see cref="ArchiveKind.Folder"/>.</param>
    public static string NewAddress(ArchiveKind kind, string folder)
    {
        // Without our variables, an SDK would look for the credentials and the servers of whoever runs the test.
        if (ObstacleTo(kind) is { } obstacle)
        {
            throw new InvalidOperationException($"Mark the test with [OnArchive], so that it is skipped: {obstacle}");
        }

        string name = $"archive-{Guid.NewGuid():N}";
        return kind switch
        {
            ArchiveKind.S3 => $"s3://{Bucket}/{name}?endpoint={EndpointOf(kind)}",
            ArchiveKind.Azure => $"azure://{Bucket}/{name}",
            _ => Path.Combine(folder, name),
        };
    }
}

/// <summary>A case of a theory whose argument is the kind of archive. It is skipped without the server.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
internal sealed class OnArchiveAttribute : DataAttribute
{
    public OnArchiveAttribute(ArchiveKind kind)
    {
        Kind = kind;
        Skip = TestArchives.ObstacleTo(kind);
    }

    public ArchiveKind Kind { get; }

    public override IEnumerable<object[]> GetData(MethodInfo testMethod) => [[Kind]];
}
