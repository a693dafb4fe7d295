using System.Diagnostics;

namespace ActorPhysics.Compatibility.Tests.Killed;

/// <summary>
/// The command <c>actorphysics</c> of the release that writes a data set, or of the build that opens it.
/// </summary>
internal sealed class CommandLine(string assemblyPath)
{
    public Process Start(params string[] arguments) =>
        Process.Start(new ProcessStartInfo("dotnet", [assemblyPath, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;

    /// <returns>What the command has printed.</returns>
    public async Task<string> RunAsync(params string[] arguments)
    {
        using Process command = Start(arguments);
        Task<string> output = command.StandardOutput.ReadToEndAsync();
        string errors = await command.StandardError.ReadToEndAsync();
        await command.WaitForExitAsync();
        return command.ExitCode == 0
            ? await output
            : throw new InvalidOperationException(
                $"'{string.Join(' ', arguments)}' has failed: {await output}{errors}");
    }
}
