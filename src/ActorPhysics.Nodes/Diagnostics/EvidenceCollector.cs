using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Access;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>Adds to a node's status what a diagnosis needs. It wakes no group. Used on the loop.</summary>
internal sealed class EvidenceCollector(NodeCore node)
{
    private const int MaxConsumers = 20;
    private static readonly TimeSpan SlowForAnyDisk = TimeSpan.FromMilliseconds(150);

    private readonly TlsCredentials? _credentials = CredentialsOf(node);

    public JournalLatency Journal { get; } = new(node.Ports.Time, node.Metrics.FsyncDuration, node.Ports.Sensors.Waits);

    /// <summary>The certificate that expires first; null without TLS. From any thread.</summary>
    public (string Subject, TimeSpan Left)? Certificate => _credentials is null ? null : FirstToExpire(_credentials.Current);

    /// <param name="asker">Null if it may see everything.</param>
    public NodeEvidence Read(GroupId only, StatusOperation asked, AccessPolicy? asker) => node.AllReplicas(only).Aggregate(
        new NodeEvidence(node.Options.Protocol.ElectionTimeout.Max, [.. node.Directory.Unlinked])
        {
            SlowWrite = node.Fitness.LastingSync >= SlowForAnyDisk ? node.Fitness.LastingSync : TimeSpan.Zero,
            Certificate = Certificate,
            Room = (node.Capacity.Reading.MemoryRoomBytes, node.Capacity.Reading.DiskRoomBytes),
            Consumers = only != default ? []
                : [.. ConsumerLags.Read(node).Where(lag => asker?.Require(AccessRole.Read, lag.Space) is null).OrderByDescending(lag => lag.Events).Take(MaxConsumers)],
        },
        (evidence, replica) => replica.AddTo(evidence, asked));

    private (string Subject, TimeSpan Left) FirstToExpire(TlsMaterial material)
    {
        X509Certificate2[] chain = [material.OwnCertificate, .. material.Own.IntermediateCertificates];

        // During a rotation the file also holds authorities that are on their way out.
        IEnumerable<X509Certificate2> issuer = material.Authorities.Where(authority => authority.Subject == chain[^1].Issuer).OrderBy(authority => authority.NotAfter).TakeLast(1);
        X509Certificate2 first = chain.Concat(issuer).MinBy(certificate => certificate.NotAfter)!;
        return (first.Subject, first.NotAfter.ToUniversalTime() - node.Ports.Time.GetUtcNow().UtcDateTime);
    }

    private static TlsCredentials? CredentialsOf(NodeCore node)
    {
        try
        {
            return node.Options.Transport.Tls.Enabled ? new TlsCredentials(node.Options.Transport.Tls.ToOptions(), NullLogger.Instance, node.Ports.Time) : null;
        }
        catch (TransportConfigurationException)
        {
            // A transport that uses the files reports this itself.
            return null;
        }
    }
}
