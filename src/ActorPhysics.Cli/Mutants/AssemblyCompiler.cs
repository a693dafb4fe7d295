using System.Collections.Immutable;
using System.IO.Hashing;
using System.Text;

namespace ActorPhysics.Cli.Mutants;

/// <summary>
/// Compiles one project's sources, some of them replaced, with the SDK's own compiler. A whole build would take many times as long and would
/// write where the real one lives; what the build generated (global usings, versions, encoders) is taken from it as it is.
/// </summary>
internal sealed class AssemblyCompiler(Checkout checkout)
{
    private const int ServerIdleSeconds = 300;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    private static readonly string[] Options =
    [
        "-nologo", "-target:library", "-nullable:enable", "-langversion:latest", "-optimize+", "-deterministic+", "-unsafe+",
        "-nostdlib+", "-warn:0", "-nowarn:APINTERNAL", "-features:run-nullable-analysis=never", "-skipanalyzers+",
    ];

    /// <summary>A compiler that keeps running is several times faster. A checkout's mutants have their own, which no other build can block.</summary>
    private string ServerName => $"actorphysics-mutants-{XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(checkout.Root)):x8}";

    /// <param name="replaced">Texts of source files, by their path from the root.</param>
    /// <param name="binaries">Holds the assemblies that the project refers to, and gets the new one.</param>
    /// <exception cref="MutantException">It does not compile; the message is the compiler's.</exception>
    public async Task CompileAsync(
        Mutant mutant, string project, ImmutableSortedDictionary<string, string> replaced, string binaries, CancellationToken cancellation)
    {
        DirectoryInfo scratch = Directory.CreateTempSubdirectory("actorphysics-mutant-");
        try
        {
            Input[] inputs =
            [
                .. ReferencesOf(project, binaries).Select(path => new Input("-r:", path)),
                .. Sdk.GeneratorsOf(checkout.PathOf($"src/{project}")).Select(path => new Input("-analyzer:", path)),
                .. checkout.ResourcesOf(project).Select(resource => new Input("-resource:", resource.File, $",{resource.Name}")),
                .. SourcesOf(project).Select(file => new Input("", Locate(file, replaced, scratch))),
            ];
            string key = KeptAssembly.KeyOf([Sdk.Compiler, .. Options, .. inputs.Select(input => input.Suffix)], inputs.Select(input => input.File));
            var kept = new KeptAssembly(checkout.PathOf($"artifacts/mutants/{mutant.Name}/{project}"), key);
            string output = Path.Combine(binaries, project + ".dll");
            if (kept.TryCopyTo(output))
            {
                return;
            }

            string response = Path.Combine(scratch.FullName, "options.rsp");
            await File.WriteAllLinesAsync(response, [.. Options, $"-out:\"{output}\"", .. inputs.Select(input => input.Argument)], cancellation);
            string[] arguments = [$"-shared:{ServerName}", $"-keepalive:{ServerIdleSeconds}", "-noconfig", "@" + response];
            ChildOutcome compiler = await ChildProcess.RunAsync(Sdk.Compiler, arguments, Patience, cancellation);
            if (compiler.ExitCode != 0)
            {
                throw new MutantException($"{project} does not compile: {compiler.Output.Trim()} {compiler.Errors.Trim()}");
            }

            kept.ReplaceWith(output);
        }
        finally
        {
            scratch.Delete(recursive: true);
        }
    }

    public IEnumerable<string> ReferencesOf(string project, string binaries) =>
        Sdk.PlatformAssemblies(withAkka: project == "ActorPhysics.Akka")
            .Concat(checkout.ReferencesOf(project).Select(name => Path.Combine(binaries, name + ".dll")));

    /// <summary>The project's own and generated source files, by their path from the root.</summary>
    public IEnumerable<string> SourcesOf(string project)
    {
        string FromRoot(string path) => Path.GetRelativePath(checkout.Root, path).Replace('\\', '/');
        string folder = checkout.PathOf($"src/{project}");
        return Directory.EnumerateFiles(folder, "*.cs", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
            .Select(FromRoot)
            .Where(file => file.Split('/') is not [_, _, "bin" or "obj", ..])
            .Concat(Directory.EnumerateFiles(GeneratedIn(folder), "*.cs").Select(FromRoot));
    }

    private string Locate(string file, ImmutableSortedDictionary<string, string> replaced, DirectoryInfo scratch)
    {
        if (!replaced.TryGetValue(file, out string? text))
        {
            return checkout.PathOf(file);
        }

        string copy = Path.Combine(scratch.FullName, file.Replace('/', '.'));
        File.WriteAllText(copy, text);
        return copy;
    }

    /// <summary>Of several configurations that were built, the latest.</summary>
    private static string GeneratedIn(string projectFolder) => Directory
        .EnumerateFiles(Path.Combine(projectFolder, "obj"), "*.AssemblyInfo.cs", SearchOption.AllDirectories)
        .OrderByDescending(File.GetLastWriteTimeUtc)
        .Select(path => Path.GetDirectoryName(path)!)
        .FirstOrDefault() ?? throw new MutantException($"{projectFolder} was never built");

    /// <summary>A file that the compiler reads, with what stands before and after it on the command line.</summary>
    private sealed record Input(string Option, string File, string Suffix = "")
    {
        public string Argument => $"{Option}\"{File}\"{Suffix}";
    }
}
