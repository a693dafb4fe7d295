namespace ActorPhysics.Akka.Nodes.Upgrade;

/// <summary>What a node tells others about the quorum rule and failure model that a configured group was founded with. The numbers travel.</summary>
internal enum RuleInForce
{
    /// <summary>The node runs release 0.2.0 or earlier, which founds every group with <see cref="Majority"/>.</summary>
    NotSaid = 0,

    /// <summary>It does not know, or not yet.</summary>
    Unknown = 1,

    /// <summary>It is a founder without data, and waits to hear from the others.</summary>
    Unfounded = 2,

    /// <summary>Majorities and crash-recovery, whatever the settings say.</summary>
    Majority = 3,

    /// <summary>Those of the settings.</summary>
    Configured = 4,
}
