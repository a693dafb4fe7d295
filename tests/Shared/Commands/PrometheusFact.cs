namespace ActorPhysics.Cli.Tests;

[AttributeUsage(AttributeTargets.Method)]
internal sealed class PrometheusFactAttribute : FactAttribute
{
    public PrometheusFactAttribute() => Skip = Program is null ? "prometheus is not on the PATH (Debian: prometheus)" : null;

    public static string? Program { get; } =
        Environment.GetEnvironmentVariable("PATH")?.Split(Path.PathSeparator).Select(folder => Path.Combine(folder, "prometheus")).FirstOrDefault(File.Exists);
}
