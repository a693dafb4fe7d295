namespace ActorPhysics.Actors.Stores;

/// <summary>A file whose writes outlast the process, but not the machine.</summary>
internal interface ITraceFile
{
    bool TryWrite(int offset, ReadOnlySpan<byte> bytes);
}
