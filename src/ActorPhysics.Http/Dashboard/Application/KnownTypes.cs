using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Http.Dashboard.Application;

/// <summary>Tells a mistyped entity type from one that only has no entities.</summary>
internal static class KnownTypes
{
    /// <summary>Whether no shard stores the type, and no running node declares it. False in doubt.</summary>
    public static async Task<bool> IsUnknownAsync(ClusterSource source, ClusterPoll poll, string type)
    {
        if (poll.Entities?.Any(stored => stored.Type == type) != false)
        {
            return false;
        }

        PeerAnswer[] answers = await Task.WhenAll(poll.Nodes
            .Where(node => node.Status is not null)
            .Select(node => source.AskAsync(node.Node, default, RequestKind.EntitySchemas, operation: default)))
            .ConfigureAwait(false);
        return Array.TrueForAll(answers, answer => answer.IsDone
            && GeneratedMessages.TryParse(Schemas.Parser, answer.Result.Span, out Schemas? schemas)
            && schemas.Rows.All(declared => declared.Name != type));
    }
}
