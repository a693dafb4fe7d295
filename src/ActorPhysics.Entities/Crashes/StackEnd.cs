using System.Runtime.InteropServices;

namespace ActorPhysics.Entities.Crashes;

/// <summary>A page near the end of a thread's stack, which has no memory until the stack gets there. <c>default</c> is never reached.</summary>
internal readonly record struct StackEnd(nint Page)
{
    // Code that asks RuntimeHelpers for sufficient stack turns back at twice this distance, or earlier.
    private const int DistanceBytes = 32 * 1024;

    // More than pthread_attr_t takes on any platform.
    private const int AttributeWords = 32;

    /// <summary>Callable from any thread.</summary>
    public bool IsReached => Page != 0 && ReadResidence(Page, length: 1, out byte residence) == 0 && (residence & 1) != 0;

    /// <summary>Only Linux tells it.</summary>
    public static StackEnd OfThisThread()
    {
        try
        {
            long[] attributes = new long[AttributeWords];
            if (!OperatingSystem.IsLinux() || ReadAttributes(ThisThread(), attributes) != 0)
            {
                return default;
            }

            bool isKnown = ReadStack(attributes, out nint lowest, out _) == 0;
            _ = DestroyAttributes(attributes);
            var end = new StackEnd((lowest + DistanceBytes) & -Environment.SystemPageSize);

            // A stack that is locked into memory, or lies in a huge page, shows nothing.
            return isKnown && !end.IsReached ? end : default;
        }
        catch (EntryPointNotFoundException)
        {
            return default;
        }
    }

    [DllImport("libc", EntryPoint = "pthread_self")]
    private static extern nint ThisThread();

    [DllImport("libc", EntryPoint = "pthread_getattr_np")]
    private static extern int ReadAttributes(nint thread, [Out] long[] attributes);

    [DllImport("libc", EntryPoint = "pthread_attr_getstack")]
    private static extern int ReadStack(long[] attributes, out nint lowest, out nuint length);

    [DllImport("libc", EntryPoint = "pthread_attr_destroy")]
    private static extern int DestroyAttributes(long[] attributes);

    [DllImport("libc", EntryPoint = "mincore")]
    private static extern int ReadResidence(nint page, nuint length, out byte residence);
}
