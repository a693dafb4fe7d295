using ActorPhysics.Entities.Server.Reads;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>Answers a transaction's load of an entity. Used on the replica's loop.</summary>
internal static class EntityLoads
{
    /// <param name="mayBeStale">Whether the replica may answer without asking a quorum.</param>
    public static void Read(
        EntityShard shard, ReplicaActor leader, ByteString key, bool mayBeStale, Action<PeerAnswer> answer)
    {
        var query = new EntityRequest { Key = key, Load = true };

        // What has ended the waits of a process is not covered by its version.
        if (mayBeStale && shard.Runtime.Types.Find(key.Span) is { IsProcess: false }
            && ReplicaPeeks.TryRead(leader, query) is { } row)
        {
            shard.CountRead();
            OnRead(new PeerAnswer(ResponseOutcome.Ok, row, ""));
        }
        else
        {
            shard.Ask(query, OnRead);
        }

        void OnRead(PeerAnswer read)
        {
            // Two encoded messages in a row read as one with the fields of both.
            var version = new EntityRow
            {
                MachineVersion = leader.Engine.State.MachineVersion,
                WaitEnds = shard.WaitEndsOf(key),
                HasHolds = shard.HasHolds,
            };
            answer(read.IsDone ? read with { Result = (byte[])[.. read.Result.Span, .. version.ToByteArray()] } : read);
        }
    }
}
