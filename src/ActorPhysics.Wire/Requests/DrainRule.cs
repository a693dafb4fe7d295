namespace ActorPhysics.Wire.Requests;

/// <summary>What takes a replica off a drained node. The numbers are on the wire.</summary>
internal enum DrainRule
{
    /// <summary>The config group moves it.</summary>
    Automatic = 0,

    /// <summary>It stays until an operator changes the group's members.</summary>
    NeedsMemberChange = 1,

    /// <summary>It stays until the members of its Byzantine group approve another key.</summary>
    NeedsKeyChange = 2,
}
