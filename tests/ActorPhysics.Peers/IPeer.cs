namespace ActorPhysics.Peers;

/// <summary>One node of a Raft library, as the front end uses it.</summary>
internal interface IPeer
{
    /// <summary>Replicates one log entry. Returns true once the library reports it committed, and false if this node does not lead or the library gives up.</summary>
    Task<bool> ReplicateAsync(byte[] entry);
}
