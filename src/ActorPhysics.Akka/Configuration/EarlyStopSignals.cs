using System.Runtime.InteropServices;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Akka.Configuration;

/// <summary>A host handles signals only once it is starting. This holds back those that come earlier, and passes them on when disposed of.</summary>
internal sealed class EarlyStopSignals : IDisposable
{
    private readonly IHostApplicationLifetime _lifetime;
    private readonly PosixSignalRegistration[] _registrations;
    private int _wasSignalled;
    private int _isDisposed;

    public EarlyStopSignals(IHostApplicationLifetime lifetime)
    {
        _lifetime = lifetime;
        PosixSignal[] signals = [PosixSignal.SIGINT, PosixSignal.SIGQUIT, PosixSignal.SIGTERM];
        _registrations = [.. signals.Select(signal => PosixSignalRegistration.Create(signal, Hold))];
    }

    public void Dispose()
    {
        Array.ForEach(_registrations, registration => registration.Dispose());
        Interlocked.Exchange(ref _isDisposed, 1);
        StopIfDue();
    }

    private void Hold(PosixSignalContext context)
    {
        context.Cancel = true;
        Interlocked.Exchange(ref _wasSignalled, 1);
        StopIfDue();
    }

    private void StopIfDue()
    {
        if (Volatile.Read(ref _wasSignalled) == 1 && Volatile.Read(ref _isDisposed) == 1)
        {
            _lifetime.StopApplication();
        }
    }
}
