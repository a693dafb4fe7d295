namespace ActorPhysics.Machines;

/// <summary>A built-in machine that takes some commands from clients with the role <c>consume</c>.</summary>
internal interface IConsumedMachine
{
    /// <summary>It reads no state, and may be called from any thread.</summary>
    bool IsConsumerCommand(ReadOnlySpan<byte> command);
}
