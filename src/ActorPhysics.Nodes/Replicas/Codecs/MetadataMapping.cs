using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Certificates;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>Maps a replica's metadata and a group's session limits to their messages and back.</summary>
internal static class MetadataMapping
{
    public static Protos.ReplicaMetadata? ToMessage(ReplicaMetadata? metadata) => metadata is null ? null : new()
    {
        Founding = ConfigurationMapping.ToMessage(metadata.Founding),
        Machine = metadata.Machine,
        Sessions = ToMessage(metadata.Sessions),
        LeaseTicks = metadata.Lease.Ticks,
        Lineage = metadata.Lineage.Id,
        LineageStage = (uint)metadata.Lineage.Stage,
        FirstRuns = { metadata.FirstRuns.Select(first => new Protos.FirstRun { Peer = first.Peer.Value, Nonce = first.Nonce }) },
    };

    public static Protos.SessionLimits? ToMessage(SessionLimits? limits) => limits is null ? null : new()
    {
        MaxSessions = limits.MaxSessions,
        WindowCommands = limits.WindowCommands,
        MaxRetainedBytesPerSession = limits.MaxRetainedBytesPerSession,
        MaxRetainedBytes = limits.MaxRetainedBytes,
        MaxResultBytes = limits.MaxResultBytes,
        IdleTimeoutMs = limits.IdleTimeoutMs,
    };

    /// <summary>False when the message is present and malformed.</summary>
    public static bool TryFromMessage(Protos.ReplicaMetadata? message, out ReplicaMetadata? metadata)
    {
        metadata = message is not null
            && ConfigurationMapping.TryFromMessage(message.Founding, out GroupConfiguration? founding, out _)
            && TryFromMessage(message.Sessions, out SessionLimits? sessions) && sessions is not null
                ? new ReplicaMetadata(
                    founding, message.Machine, sessions, new TimeSpan(message.LeaseTicks), new Lineage(message.Lineage, (LineageStage)message.LineageStage))
                {
                    FirstRuns = [.. message.FirstRuns.Select(first => new FirstRun(new ReplicaId(first.Peer), first.Nonce))],
                }
                : null;
        return message is null || metadata is not null;
    }

    /// <summary>False when the message is present and malformed.</summary>
    public static bool TryFromMessage(Protos.SessionLimits? message, out SessionLimits? limits)
    {
        limits = message is null ? null : new()
        {
            MaxSessions = message.MaxSessions,
            WindowCommands = message.WindowCommands,
            MaxRetainedBytesPerSession = message.MaxRetainedBytesPerSession,
            MaxRetainedBytes = message.MaxRetainedBytes,
            MaxResultBytes = message.MaxResultBytes,
            IdleTimeoutMs = message.IdleTimeoutMs,
        };
        return limits?.Refusal() is null;
    }
}
