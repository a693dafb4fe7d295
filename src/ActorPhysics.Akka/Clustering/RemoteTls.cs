using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Remoting;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Dialing;
using Akka.Configuration;
using Akka.Event;
using Akka.IO;
using Akka.Remote.Transport.DotNetty;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Akka.Clustering;

/// <summary>
/// Mutual TLS for Akka.Remote with the files of <c>transport.tls</c>. By itself Akka accepts any certificate that the machine trusts. Here it must come from
/// the configured authority and name a node of this cluster, so a client's certificate cannot speak as a node.
/// </summary>
internal sealed class RemoteTls(TlsCredentials credentials, string cluster)
{
    private const string Tcp = "akka.remote.dot-netty.tcp";

    private readonly HandshakeLog _refusals = new(TimeProvider.System);
    private readonly Regex _nodeName = NodeNames.Matcher(credentials.Options.NodeNamePattern, cluster);

    /// <summary>Null unless both Akka.Remote and our transport have TLS on, and Akka has no certificate of its own.</summary>
    /// <exception cref="PhysicsConfigurationException">The settings or the files cannot be used.</exception>
    public static DotNettySslSetup? SetupFor(Config config)
    {
        if (config.IsEmpty || !config.GetBoolean($"{Tcp}.enable-ssl") || config.HasPath($"{Tcp}.ssl.certificate") || !config.HasPath("actorphysics.transport.tls"))
        {
            return null;
        }

        try
        {
            NodeOptions options = PhysicsSettings.Read(config).Options;
            if (!options.Transport.Tls.Enabled)
            {
                return null;
            }

            var credentials = new TlsCredentials(options.Transport.Tls.ToOptions(), NullLogger.Instance);
            RefuseIfExpired(credentials);
            return new RemoteTls(credentials, GroupPlan.ClusterOf(options.Cluster).ToString()).ToSetup();
        }
        catch (TransportConfigurationException wrong)
        {
            throw new PhysicsConfigurationException(wrong.Message);
        }
    }

    /// <summary>Akka.Remote refuses it too, but with a crash that does not name the file.</summary>
    private static void RefuseIfExpired(TlsCredentials credentials)
    {
        DateTime end = credentials.Current.OwnCertificate.NotAfter.ToUniversalTime();
        if (end < DateTime.UtcNow)
        {
            throw new PhysicsConfigurationException(FormattableString.Invariant(
                $"The certificate '{credentials.Options.CertificatePath}' expired on {end:u}. Renew it, or correct the clock."));
        }
    }

    private DotNettySslSetup ToSetup() => DotNettySslSetup.FromSource(
        TlsCertificateSource.FromCallback(() => credentials.Current.OwnCertificate),
        suppressValidation: false,
        requireMutualAuthentication: true,
        validateCertificateHostname: false,
        (certificate, presented, peer, _, log) =>
        {
            string? problem = certificate is null ? "it has no certificate" : ProblemWith(certificate, presented);
            string host = IPEndPoint.TryParse(peer, out IPEndPoint? caller) ? HandshakeLog.HostOf(caller) : peer;
            if (problem is not null && _refusals.IsNews(host, problem))
            {
                log.Warning("The connection with {0} is refused: {1}", peer, problem);
            }

            return problem is null;
        });

    private string? ProblemWith(X509Certificate2 certificate, X509Chain? presented)
    {
        TlsMaterial material = credentials.Current;
        using var chain = new X509Chain { ChainPolicy = TlsPolicy.ChainPolicy(material.Authorities) };

        // Akka.Remote sends a certificate without its chain. This node's own intermediates may complete it; that does not make them trusted.
        chain.ChainPolicy.ExtraStore.AddRange(material.Own.IntermediateCertificates.ToArray());
        chain.ChainPolicy.ExtraStore.AddRange(presented?.ChainPolicy.ExtraStore ?? []);
        IEnumerable<string> names = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(extension => extension.EnumerateDnsNames());
        return !chain.Build(certificate) ? CertificateProblems.Describe(certificate, chain, System.Net.Security.SslPolicyErrors.RemoteCertificateChainErrors, host: null) ?? "its certificate is invalid"
            : names.DefaultIfEmpty(certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false)).Any(_nodeName.IsMatch) ? null
            : $"its certificate names no node: it needs the DNS name {credentials.Options.NodeNamePattern}, where {{cluster}} is {cluster}";
    }
}
