using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Machines.Runtime;

/// <summary>Starts a further thread for a pool that can go on without it.</summary>
[Experimental("APINTERNAL")]
public static class ExtraThread
{
    /// <returns>False if the system refuses it, as at a container's limit of tasks.</returns>
    public static bool TryStart(string name, ThreadStart work)
    {
        try
        {
            new Thread(work) { IsBackground = true, Name = name }.UnsafeStart();
            return true;
        }
        catch (Exception refusal) when (refusal is OutOfMemoryException or ThreadStartException)
        {
            return false;
        }
    }
}
