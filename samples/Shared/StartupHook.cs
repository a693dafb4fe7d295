#pragma warning disable MA0047 // The runtime looks for this class outside all namespaces.

/// <summary>Runs in each child process before its program, and ends it when the demo dies. So the application needs no code for the demo.</summary>
internal static class StartupHook
{
    public static void Initialize() => new Thread(() => Environment.Exit(Console.In.ReadToEnd().Length)) { IsBackground = true }.Start();
}
