using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Machines.Runtime;

/// <summary>A file whose writes outlast the process, but not the machine.</summary>
[Experimental("APINTERNAL")]
public interface ITraceFile
{
    bool TryWrite(int offset, ReadOnlySpan<byte> bytes);
}
