using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace ActorPhysics.Wire.Dialing;

/// <summary>Reads certificates for nodes and clients. Unusable content throws <see cref="CryptographicException"/>.</summary>
internal static class CertificateFiles
{
    public static X509Certificate2Collection LoadAuthorities(string path)
    {
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPemFile(path);
        return authorities.Count > 0 ? authorities : throw new CryptographicException($"{path} holds no certificate");
    }

    /// <summary>Returns the certificate with its private key, and all certificates of its file.</summary>
    public static (X509Certificate2 Own, X509Certificate2Collection Chain) LoadIdentity(string path, string? keyPath, string? password)
    {
        var chain = new X509Certificate2Collection();
        if (Path.GetExtension(path) is ".pfx" or ".p12")
        {
            chain = X509CertificateLoader.LoadPkcs12CollectionFromFile(path, password);
            X509Certificate2? own = chain.FirstOrDefault(certificate => certificate.HasPrivateKey);
            return (own ?? throw new CryptographicException($"{path} holds no private key"), chain);
        }

        try
        {
            using X509Certificate2 fromPem = password is null
                ? X509Certificate2.CreateFromPemFile(path, keyPath)
                : X509Certificate2.CreateFromEncryptedPemFile(path, password, keyPath);
            chain.ImportFromPemFile(path);
            // Some platforms cannot use an in-memory key for TLS unless it was loaded from PKCS#12.
            return (X509CertificateLoader.LoadPkcs12(fromPem.Export(X509ContentType.Pkcs12), password: null), chain);
        }
        catch (ArgumentException cause)
        {
            throw new CryptographicException($"the key in {keyPath ?? path} does not belong to the certificate in {path}", cause);
        }
    }
}
