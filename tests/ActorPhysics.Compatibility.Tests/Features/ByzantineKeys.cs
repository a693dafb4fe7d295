using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Compatibility.Tests.Features;

/// <summary>The keys of a Byzantine data set. The private ones are derived from their owners' names, so that no data set holds them.</summary>
internal sealed class ByzantineKeys : IDisposable
{
    private readonly DirectoryInfo _private = Directory.CreateTempSubdirectory("actorphysics-keys-");

    /// <param name="folder">Gets the public keys file, unless it has one.</param>
    public ByzantineKeys(string folder, string cluster, int members)
    {
        PublicFile = Path.Combine(folder, "public.keys");
        List<string> lines = [$"cluster {cluster}", $"group {Contents.MainGroup.Value}", $"client shop {KeyOf("client").PublicKey}"];
        for (int member = 1; member <= members; member++)
        {
            SigningKey key = KeyOf($"member {member}");
            key.Save(FileOf(member));
            lines.Add($"member {member} {key.PublicKey}");
        }

        if (!File.Exists(PublicFile))
        {
            File.WriteAllLines(PublicFile, lines);
        }
    }

    public string PublicFile { get; }

    public GroupCredentials Client => new(GroupKeys.Load(PublicFile), KeyOf("client"));

    public string FileOf(int member) => Path.Combine(_private.FullName, $"n{member}.key");

    public void Dispose() => _private.Delete(recursive: true);

    private static SigningKey KeyOf(string owner)
    {
        using var key = ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = SHA256.HashData(Encoding.UTF8.GetBytes(owner)) });
        return SigningKey.FromPem(key.ExportPkcs8PrivateKeyPem());
    }
}
