using System.Security.Cryptography;
using ActorPhysics.Core.Bft;

namespace ActorPhysics.Wire.Bft;

/// <summary>The private ECDSA P-256 key of a member or client of a Byzantine group. Thread-safe.</summary>
public sealed class SigningKey : ISigner
{
    private const UnixFileMode OpenToOthers = UnixFileMode.GroupWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;

    private readonly Lock _gate = new();
    private readonly ECDsa _key;

    private SigningKey(ECDsa key) => (_key, PublicKey) = (key, Convert.ToBase64String(key.ExportSubjectPublicKeyInfo()));

    /// <summary>As it stands in a public keys file: a SubjectPublicKeyInfo in Base64.</summary>
    public string PublicKey { get; }

    public static SigningKey Create() => new(ECDsa.Create(ECCurve.NamedCurves.nistP256));

    /// <summary>Reads a PEM file that only its owner has access to.</summary>
    /// <exception cref="ArgumentException">The file is unreadable, holds no such key, or is open to other users.</exception>
    public static SigningKey Load(string path)
    {
        SigningKey key = KeyFile.Read(path, "signing key", FromPem);
        return OperatingSystem.IsWindows() || (File.GetUnixFileMode(path) & OpenToOthers) == UnixFileMode.None ? key
            : throw new ArgumentException($"the permissions of the signing key '{path}' give other users access: run chmod 600 on it");
    }

    /// <exception cref="FormatException">The text holds no unencrypted private P-256 key.</exception>
    public static SigningKey FromPem(string pem) => new(KeyFile.Import("an unencrypted private key in PEM", key =>
    {
        key.ImportFromPem(pem);

        // A public key imports too, but cannot sign.
        key.SignData([], HashAlgorithmName.SHA256);
    }));

    /// <summary>Writes a PEM file that only its owner has access to.</summary>
    /// <exception cref="IOException">The file exists, or cannot be written.</exception>
    public void Save(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        using var file = new StreamWriter(path, options);
        lock (_gate)
        {
            file.WriteLine(_key.ExportPkcs8PrivateKeyPem());
        }
    }

    byte[] ISigner.Sign(ReadOnlySpan<byte> content)
    {
        lock (_gate)
        {
            return _key.SignData(content, HashAlgorithmName.SHA256);
        }
    }
}
