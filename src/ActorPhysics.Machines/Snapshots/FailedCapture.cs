using System.Runtime.ExceptionServices;
using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Machines.Snapshots;

/// <summary>Stands for a Capture that threw, and throws the same when it is written.</summary>
internal sealed class FailedCapture(Exception fault) : IStateCapture
{
    public void WriteTo(Stream output) => ExceptionDispatchInfo.Throw(fault);

    public void Dispose()
    {
    }
}
