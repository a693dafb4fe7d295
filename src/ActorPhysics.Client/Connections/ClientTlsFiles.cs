using System.Diagnostics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Wire.Dialing;

namespace ActorPhysics.Client.Connections;

/// <summary>A client's certificates in files that may be renewed. Thread-safe.</summary>
internal sealed class ClientTlsFiles(string ca, string? certificate, string? key, string? password)
{
    // A node that is down is dialled many times a second, and decrypting a key is slow.
    private static readonly TimeSpan ReloadInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private ClientTlsOptions? _usable;
    private long _readAt;

    /// <summary>The newest usable certificates. Only the first call throws.</summary>
    public ClientTlsOptions Read()
    {
        lock (_gate)
        {
            if (_usable is not null && Stopwatch.GetElapsedTime(_readAt) < ReloadInterval)
            {
                return _usable;
            }

            try
            {
                _readAt = Stopwatch.GetTimestamp();
                (X509Certificate2? own, X509Certificate2Collection? chain) = certificate is null ? default : CertificateFiles.LoadIdentity(certificate, key, password);
                return _usable = new ClientTlsOptions { TrustedRoots = CertificateFiles.LoadAuthorities(ca), Certificate = own, Intermediates = chain };
            }
            catch (Exception cause) when (_usable is not null && cause is IOException or UnauthorizedAccessException or CryptographicException)
            {
                // A renewal may have written the certificate and not yet its key.
                return _usable;
            }
        }
    }
}
