namespace ActorPhysics.Cli;

/// <summary>Standard output as bytes, which <see cref="Console.SetOut"/> does not redirect.</summary>
internal static class StandardOutput
{
    private static readonly AsyncLocal<Stream?> Redirection = new();

    public static Stream Open() => Redirection.Value ?? Console.OpenStandardOutput();

    /// <summary>Redirects it for the commands that this async flow runs. They dispose the stream.</summary>
    public static void RedirectTo(Stream output) => Redirection.Value = output;
}
