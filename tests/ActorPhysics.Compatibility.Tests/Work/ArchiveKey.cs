using System.Security.Cryptography;
using ActorPhysics.Compatibility.Tests.Service;
using ActorPhysics.Testing;

namespace ActorPhysics.Compatibility.Tests.Work;

/// <summary>The key of the data sets' archives, in a temporary file. It is derived from a sentence, and protects nothing.</summary>
internal sealed class ArchiveKey : IDisposable
{
    public const string Name = "compatibility";

    public ArchiveKey() => File.WriteAllText(KeyFile, $"{Name} {Convert.ToBase64String(SHA256.HashData("This key is for tests only."u8))}");

    public string KeyFile { get; } = Path.GetTempFileName();

    /// <summary>The settings of a node that keeps an encrypted archive in a folder.</summary>
    public string ArchivingIn(string folder) =>
        $"archive {{ address = {Quoted.Hocon(TemplateService.ArchiveIn(folder))}, key-file = {Quoted.Hocon(KeyFile)}, interval = 1 s }}";

    public void Dispose() => File.Delete(KeyFile);
}
