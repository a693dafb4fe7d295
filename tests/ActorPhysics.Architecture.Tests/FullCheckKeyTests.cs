using System.Diagnostics;
using ActorPhysics.Testing;

namespace ActorPhysics.Architecture.Tests;

/// <summary>Edits a copy of the checkout in which all of <c>.ci/full</c> has passed, and looks at what is due again.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class FullCheckKeyTests(FullCheckKeyTests.PassedCheckout checkout) : IClassFixture<FullCheckKeyTests.PassedCheckout>
{
    [LinuxTheory]
    [InlineData("docs/design/ci.md", "Docs.Tests Core.Tests", "seeds-world vote-forgotten Hosts.Tests Cli.Tests native samples size format")]
    [InlineData("src/ActorPhysics.Akka/New.cs", "Hosts.Tests samples aspire call-function-forgets-attempts", "seeds-world vote-forgotten")]
    [InlineData("src/ActorPhysics.Contracts/New.cs", "seeds-world vote-forgotten Wire.Tests", "Protocol.Tests kubernetes")]
    [InlineData("src/ActorPhysics.Cli/Mutants/MutantRun.cs", "vote-forgotten copy-misses-deletion", "Entities.Tests")]
    [InlineData("src/ActorPhysics.AspNetCore/New.cs", "samples", "Akka.Tests")]
    [InlineData("hocon/actorphysics.reference.conf", "seeds-groups", "Protocol.Tests")]
    [InlineData("tests/scenarios/simulation/new.scenario", "Simulation.Tests", "seeds-groups")]
    [InlineData("tests/ActorPhysics.Client.Tests/Fakes/ManualClock.cs", "Hosting.Tests archive-takes-foreign-point", "copy-misses-deletion")]
    [InlineData("tests/mutants/vote-forgotten.mutant", "vote-forgotten Cli.Tests", "cliff-not-seen seeds-groups")]
    [InlineData("tests/mutants/kills.txt", "", "vote-forgotten Cli.Tests Docs.Tests")]
    [InlineData("Directory.Packages.props", "seeds-groups vote-forgotten Wire.Tests", "kubernetes")]
    public void An_edit_changes_the_keys_of_what_it_can_affect(string file, string changed, string kept)
    {
        HashSet<string> unchanged = checkout.UnchangedAfterEditOf(file);

        Assert.Superset(Names(kept), unchanged);
        Assert.Superset(Names(changed), checkout.Names.Except(unchanged).ToHashSet());
    }

    [LinuxFact]
    public void Every_test_project_and_every_mutant_has_a_key()
    {
        IEnumerable<string> projects = Directory.GetDirectories(Repository.Folder("tests"), "*.Tests").Select(path => Path.GetFileName(path));
        IEnumerable<string> mutants = Directory.GetFiles(Repository.Folder("tests/mutants"), "*.mutant")
            .Select(path => Path.GetFileNameWithoutExtension(path));

        Assert.Empty(projects.Select(Shorten).Concat(mutants).Except(checkout.Names));
    }

    [LinuxFact]
    public void Nothing_is_built_when_nothing_is_due() => Assert.Equal("0 passed, 0 failed", checkout.Run(".ci/full")[^1]);

    private static HashSet<string> Names(string text) => [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries)];

    private static string Shorten(string name) => name.Replace("ActorPhysics.", "", StringComparison.Ordinal);

    public sealed class PassedCheckout : IDisposable
    {
        // The copy lacks the solution, so a build that should not have begun fails at once.
        private const string Setup =
            """
            tar -c -C "$0" --exclude={bin,obj,artifacts,.git,ActorPhysics.sln} . | tar -x
            git init -q
            mkdir -p artifacts/full
            .ci/keys | tee artifacts/keys
            while read -r _ name key; do : >"artifacts/full/$name.$key"; done <artifacts/keys
            """;

        private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-keys-");
        private readonly string[] _keys;

        public PassedCheckout() => _keys = OperatingSystem.IsLinux() ? Run(Setup) : [];

        public IEnumerable<string> Names => _keys.Select(NameIn);

        public HashSet<string> UnchangedAfterEditOf(string file)
        {
            string path = Path.Combine(_folder.FullName, file);
            byte[]? before = File.Exists(path) ? File.ReadAllBytes(path) : null;
            File.AppendAllText(path, "\n");
            try
            {
                return [.. Run(".ci/keys").Intersect(_keys).Select(NameIn)];
            }
            finally
            {
                File.Delete(path);
                if (before is not null)
                {
                    File.WriteAllBytes(path, before);
                }
            }
        }

        public string[] Run(string script)
        {
            var start = new ProcessStartInfo("bash", ["-eo", "pipefail", "-c", script, Repository.Root])
            {
                WorkingDirectory = _folder.FullName,
                RedirectStandardOutput = true,
            };
            using Process shell = Process.Start(start)!;
            string output = shell.StandardOutput.ReadToEnd();
            shell.WaitForExit();
            Assert.True(shell.ExitCode == 0, $"'{script}' failed: {output}");
            return output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        }

        public void Dispose() => _folder.Delete(recursive: true);

        private static string NameIn(string line) => Shorten(line.Split(' ')[1]);
    }
}
