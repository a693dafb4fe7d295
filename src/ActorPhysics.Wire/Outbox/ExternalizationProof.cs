using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Protobuf;
using Google.Protobuf;

namespace ActorPhysics.Wire.Outbox;

/// <summary>
/// An <see cref="ExternalizationCertificate"/> as it travels to a receiver: its evidence, and the configuration that it was proven under. Who reads it proves it
/// again. That the configuration is the group's own is for the receiver to know: by the authenticated connection, or from a list of its own.
/// </summary>
[Experimental("APINTERNAL")]
public static class ExternalizationProof
{
    public static byte[] Encode(ExternalizationCertificate certificate, GroupConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        ArgumentNullException.ThrowIfNull(configuration);
        ExternalizationEvidence evidence = certificate.Evidence;
        var message = new Protos.ExternalizationProof
        {
            Effect = OutboxMapping.ToMessage(evidence.Effect),
            Owed = OutboxMapping.ToMessage(evidence.Owed),
            Generation = evidence.Token.Generation.Value,
            Commit = EvidenceMapping.ToMessage(evidence.Commit),
            Configuration = ConfigurationMapping.ToMessage(configuration),
        };
        message.Runs.Add(EvidenceMapping.ToMessages(evidence.Runs));
        return message.ToByteArray();
    }

    /// <summary>The certificate, proven again; null with the reason when the bytes prove nothing.</summary>
    /// <param name="configuration">What it was proven under.</param>
    public static ExternalizationCertificate? TryProve(ReadOnlySpan<byte> bytes, out GroupConfiguration? configuration, out string? refusal)
    {
        configuration = null;
        refusal = "the bytes are no such proof";
        if (!GeneratedMessages.TryParse(Protos.ExternalizationProof.Parser, bytes, out Protos.ExternalizationProof? message)
            || message.Effect is null || message.Owed is null || message.Commit is null
            || EvidenceMapping.FromMessage(message.Commit) is not { } commit
            || EvidenceMapping.FromMessages(message.Runs) is not { } runs
            || !ConfigurationMapping.TryFromMessage(message.Configuration, out configuration, out refusal))
        {
            return null;
        }

        var token = new FencingToken(commit.Group, new ConfigEpoch(message.Generation), commit.Frontier.Epoch);
        var evidence = new ExternalizationEvidence(OutboxMapping.FromMessage(message.Effect), OutboxMapping.FromMessage(message.Owed), token, commit, runs);
        ExternalizationCertificate? certificate = ExternalizationCertificate.TryProve(evidence, configuration, out CertificateRefusal? defect);
        refusal = defect?.ToString();
        return certificate;
    }
}
