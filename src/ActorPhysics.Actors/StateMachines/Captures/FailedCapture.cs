using System.Runtime.ExceptionServices;

namespace ActorPhysics.Actors.StateMachines.Captures;

/// <summary>Stands for a Capture that threw, and throws the same when it is written.</summary>
internal sealed class FailedCapture(Exception fault) : IStateCapture
{
    public void WriteTo(Stream output) => ExceptionDispatchInfo.Throw(fault);

    public void Dispose()
    {
    }
}
