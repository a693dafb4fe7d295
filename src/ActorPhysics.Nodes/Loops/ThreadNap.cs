using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace ActorPhysics.Nodes.Loops;

/// <summary>
/// Lets one thread sleep until others have work for it. Waking it is on the way of every write, so on Linux it is one system call: a monitor or an event of
/// .NET costs several, and takes a lock that the woken thread then waits for.
/// </summary>
internal abstract class ThreadNap : IDisposable
{
    public static ThreadNap Create() => OperatingSystem.IsLinux() ? new EventNap() : new PortableNap();

    /// <summary>Returns once <see cref="End"/> has been called since the last return. By one thread only.</summary>
    public abstract void Sleep();

    /// <summary>Wakes the sleeper, or keeps it from falling asleep the next time.</summary>
    public abstract void End();

    public abstract void Dispose();

    private sealed class PortableNap : ThreadNap
    {
        private readonly AutoResetEvent _ended = new(initialState: false);

        public override void Sleep() => _ended.WaitOne();

        public override void End() => _ended.Set();

        public override void Dispose() => _ended.Dispose();
    }

    /// <summary>eventfd(2), read in blocking mode.</summary>
    private sealed unsafe class EventNap : ThreadNap
    {
        private readonly SafeFileHandle _file;

        public EventNap()
        {
            int descriptor = Posix.EventFd(0, Posix.EventCloseOnExec);
            if (descriptor < 0)
            {
                throw new Win32Exception(Marshal.GetLastPInvokeError(), "eventfd(2) failed");
            }

            _file = new SafeFileHandle(descriptor, ownsHandle: true);
        }

        public override void Sleep()
        {
            ulong count;
            while (Posix.Read(_file, &count, sizeof(ulong)) < 0)
            {
                int error = Marshal.GetLastPInvokeError();
                if (error != Posix.Interrupted)
                {
                    throw new Win32Exception(error, "a thread cannot sleep");
                }
            }
        }

        public override void End()
        {
            ulong one = 1;
            _ = Posix.Write(_file, &one, sizeof(ulong));
        }

        public override void Dispose() => _file.Dispose();
    }
}
