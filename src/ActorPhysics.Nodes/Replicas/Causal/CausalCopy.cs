using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Nodes.Replicas.Causal;

/// <summary>What the node's registry knows of its copy of a causal space. It is kept apart from the data, so that their loss shows.</summary>
/// <param name="Member">Random. The copy vouches that its log is complete for every run under this id.</param>
/// <param name="Journal">A record that the journal has reached; zero if none is known.</param>
/// <param name="Checkpoint">The number of a checkpoint that was written; 0 if none is known.</param>
internal readonly record struct CausalCopy(ulong Member, JournalSequence Journal = default, ulong Checkpoint = 0)
{
    /// <summary>False for a new copy, and for one that only release 0.2.0 has used.</summary>
    public bool HasData => Journal > JournalSequence.Zero || Checkpoint > 0;
}
