using System.Diagnostics;

namespace ActorPhysics.Durability.Tests;

/// <summary>What faults.c does to a system call.</summary>
public enum Fault
{
    None,
    SyncEio,
    SyncEnospc,
    WriteEio,
    WriteEnospc,
    ShortWrites,
    LockEnolck,
    LockIgnored,
}

/// <summary>Compiles faults.c, once for a test run.</summary>
internal static class FaultLibrary
{
    private static readonly Lazy<string> Compiled = new(Compile);

    public static string? Compiler => OperatingSystem.IsLinux()
        ? Environment.GetEnvironmentVariable("PATH")?.Split(':')
            .SelectMany(_ => (string[])["cc", "gcc", "clang"], (folder, name) => Path.Combine(folder, name))
            .FirstOrDefault(File.Exists)
        : null;

    public static string Location => Compiled.Value;

    private static string Compile()
    {
        string library = Path.Combine(AppContext.BaseDirectory, "libfaults.so");
        string[] arguments = ["-shared", "-fPIC", "-o", library, Path.Combine(AppContext.BaseDirectory, "faults.c")];
        using Process compiler = Process.Start(new ProcessStartInfo(Compiler!, arguments) { RedirectStandardError = true })!;
        string errors = compiler.StandardError.ReadToEnd();
        compiler.WaitForExit();
        Assert.True(compiler.ExitCode == 0, errors);
        return library;
    }
}

/// <summary>A theory that is skipped where faults.c cannot be built and preloaded.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class FaultTheoryAttribute : TheoryAttribute
{
    public FaultTheoryAttribute() => Skip = FaultLibrary.Compiler is null ? "needs Linux and a C compiler" : null;
}
