namespace ActorPhysics.Nodes;

/// <summary>How much a node's data matters, as the environment of its .NET host says.</summary>
internal enum Deployment
{
    /// <summary>Development, a node in memory, or one without such a host.</summary>
    None,

    /// <summary>An environment such as Staging. No empty cluster begins beside an earlier one's archive.</summary>
    Other,

    /// <summary>The health also minds if the settings say nothing about continuous backup.</summary>
    Production,
}
