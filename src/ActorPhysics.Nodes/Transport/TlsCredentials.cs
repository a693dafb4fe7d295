using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Wire.Dialing;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Transport;

/// <summary>What a node proves itself with, and whom it believes. Immutable: connections keep what they began with.</summary>
internal sealed record TlsMaterial(SslStreamCertificateContext Own, X509Certificate2 OwnCertificate, X509Certificate2Collection Authorities);

/// <summary>
/// The certificates of a node, read from files and read again when those change, so that short-lived certificates need no restart. Used
/// from any thread, when a connection is made.
/// </summary>
internal sealed class TlsCredentials
{
    private static readonly TimeSpan ReloadIntervalWhileInvalid = TimeSpan.FromSeconds(1);

    private readonly TlsOptions _options;
    private readonly ILogger _logger;
    private readonly TimeProvider _clock;
    private readonly Lock _gate = new();
    private TlsMaterial _material;
    private string _seen;
    private long _lastLook;

    /// <summary>Reads the files.</summary>
    /// <exception cref="TransportConfigurationException">A file is missing, unreadable or does not hold what it should.</exception>
    public TlsCredentials(TlsOptions options, ILogger logger, TimeProvider? clock = null)
    {
        _options = options;
        _logger = logger;
        _clock = clock ?? TimeProvider.System;
        try
        {
            _seen = Fingerprint();
            _material = Load();
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new TransportConfigurationException($"TLS is on, but its files cannot be used: {cause.Message}", cause);
        }

        _lastLook = _clock.GetTimestamp();
        LogLoaded();
    }

    public TlsOptions Options => _options;

    /// <summary>The newest usable certificates. Files that are half written, or wrong, leave the old ones in use.</summary>
    internal TlsMaterial Current
    {
        get
        {
            lock (_gate)
            {
                // A renewal just before the expiry must not wait for the interval: peers have closed their connections.
                TimeSpan age = _clock.GetElapsedTime(_lastLook);
                if (age >= _options.ReloadInterval || (age >= ReloadIntervalWhileInvalid && CertificateProblems.Validity(_material.OwnCertificate) is not null))
                {
                    _lastLook = _clock.GetTimestamp();
                    ReloadIfChanged();
                }

                return _material;
            }
        }
    }

    private void ReloadIfChanged()
    {
        try
        {
            string now = Fingerprint();
            if (now != _seen)
            {
                TlsMaterial loaded = Load();
                if (CertificateProblems.Validity(loaded.OwnCertificate) is { } problem
                    && CertificateProblems.Validity(_material.OwnCertificate) is null)
                {
                    // The files stay unseen, so a certificate that is not yet valid is taken once it is.
                    TransportLog.CertificatesStale(_logger, $"the certificate in {_options.CertificatePath} {problem}");
                    return;
                }

                _material = loaded;
                _seen = now;
                LogLoaded();
            }
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException or CryptographicException)
        {
            TransportLog.CertificatesStale(_logger, cause.Message);
        }
    }

    private void LogLoaded()
    {
        TransportLog.CertificatesLoaded(_logger, _options.CertificatePath, _material.OwnCertificate.NotAfter);
        if (CertificateProblems.Validity(_material.OwnCertificate) is { } problem)
        {
            TransportLog.OwnCertificateInvalid(_logger, _options.CertificatePath, problem);
        }
    }

    /// <summary>The content, not the time stamp: files that are replaced within one tick of the clock are told apart, too.</summary>
    private string Fingerprint()
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (string? path in (string?[])[_options.CertificatePath, _options.KeyPath, _options.AuthorityPath])
        {
            if (path is not null)
            {
                byte[] content = File.ReadAllBytes(path);
                hash.AppendData(BitConverter.GetBytes(content.Length));
                hash.AppendData(content);
            }
        }

        return Convert.ToHexString(hash.GetHashAndReset());
    }

    private TlsMaterial Load()
    {
        (X509Certificate2 own, X509Certificate2Collection chain) = CertificateFiles.LoadIdentity(_options.CertificatePath, _options.KeyPath, _options.Password);
        return new TlsMaterial(SslStreamCertificateContext.Create(own, chain, offline: true), own, CertificateFiles.LoadAuthorities(_options.AuthorityPath));
    }
}
