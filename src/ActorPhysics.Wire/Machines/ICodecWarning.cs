namespace ActorPhysics.Wire.Machines;

/// <summary>A codec of commands that has something to tell the operator when a replica starts.</summary>
internal interface ICodecWarning
{
    string? Warning { get; }
}
