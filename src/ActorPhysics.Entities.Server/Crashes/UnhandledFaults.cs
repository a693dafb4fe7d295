using System.Runtime.ExceptionServices;
using ActorPhysics.Entities.Crashes;

namespace ActorPhysics.Entities.Server.Crashes;

/// <summary>
/// Names the work whose own thread or timer ends the process with an exception. The thread has left that work when .NET finds the exception
/// unhandled, so it is noted when it is thrown.
/// </summary>
internal sealed class UnhandledFaults : IDisposable
{
    private readonly CrashGuard _guard;

    public UnhandledFaults(CrashGuard guard)
    {
        _guard = guard;
        AppDomain.CurrentDomain.FirstChanceException += OnThrown;
        AppDomain.CurrentDomain.UnhandledException += OnUnhandled;
    }

    public void Dispose()
    {
        AppDomain.CurrentDomain.FirstChanceException -= OnThrown;
        AppDomain.CurrentDomain.UnhandledException -= OnUnhandled;
    }

    private void OnThrown(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        // A lack of memory hits any work.
        if (thrown.Exception is not OutOfMemoryException && _guard.Slots?.OwnIfClaimed is { Run: { } run } slot)
        {
            slot.LastThrown = (thrown.Exception, run.Work);
        }
    }

    private void OnUnhandled(object sender, UnhandledExceptionEventArgs unhandled)
    {
        if (_guard.Slots?.OwnIfClaimed is { } slot && slot.LastThrown.Fault == unhandled.ExceptionObject)
        {
            slot.Enter(new GuardedRun(_guard, slot.LastThrown.Work, isTrial: false) { Conduct = new Conduct { IsUnhandled = true } });
        }
    }
}
