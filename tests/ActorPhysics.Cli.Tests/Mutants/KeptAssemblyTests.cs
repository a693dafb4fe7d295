using ActorPhysics.Cli.Mutants;

namespace ActorPhysics.Cli.Tests.Mutants;

public sealed class KeptAssemblyTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-kept-");

    [Theory]
    [InlineData("-optimize+", "class A;", true)]
    [InlineData("-optimize-", "class A;", false)]
    [InlineData("-optimize+", "class B;", false)]
    public void An_assembly_is_reused_only_for_the_same_options_and_contents(string option, string source, bool isReused)
    {
        Kept("-optimize+", "class A;").ReplaceWith(NewFile("mutated"));
        string output = NewFile("plain");

        Assert.Equal(isReused, Kept(option, source).TryCopyTo(output));
        Assert.Equal(isReused ? "mutated" : "plain", File.ReadAllText(output));
    }

    [Fact]
    public void Only_the_last_compilation_is_kept()
    {
        Kept("", "class A;").ReplaceWith(NewFile("first"));
        Kept("", "class B;").ReplaceWith(NewFile("second"));

        Assert.Equal(["second"], Directory.GetFiles(Path.Combine(_folder.FullName, "kept")).Select(File.ReadAllText));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private KeptAssembly Kept(string option, string source) =>
        new(Path.Combine(_folder.FullName, "kept"), KeptAssembly.KeyOf([option], [NewFile(source)]));

    private string NewFile(string text)
    {
        string path = Path.Combine(_folder.CreateSubdirectory(Path.GetRandomFileName()).FullName, "file");
        File.WriteAllText(path, text);
        return path;
    }
}
