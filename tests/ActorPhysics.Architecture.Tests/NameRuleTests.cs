using System.Text.RegularExpressions;

namespace ActorPhysics.Architecture.Tests;

/// <summary>A name leads to one file. See "Names" in docs/design/architecture.md.</summary>
public sealed partial class NameRuleTests
{
    private static readonly (string Path, string Text)[] Files =
    [
        .. Repository.Sources("src")
            .Where(path => !path.Contains("ActorPhysics.Templates", StringComparison.Ordinal))
            .Select(path => (Path.GetRelativePath(Repository.Folder("src"), path).Replace('\\', '/'), File.ReadAllText(path))),
    ];

    [Fact]
    public void A_file_without_a_type_for_users_is_in_the_namespace_of_its_folder()
    {
        string[] misplaced =
        [
            .. from file in Files
               let name = Namespace().Match(file.Text).Groups[1].Value
               let folder = file.Path[..file.Path.LastIndexOf('/')].Replace('/', '.')
               where name.StartsWith("ActorPhysics", StringComparison.Ordinal) && !TypeForUsers().IsMatch(file.Text)
                   && name != folder.Replace("Akka.TestKit", "Akka.Testing", StringComparison.Ordinal)
               select file.Path,
        ];

        Assert.Empty(misplaced);
    }

    [Fact]
    public void No_two_types_share_a_name_apart_from_the_Akka_hosts_own()
    {
        string[] shared =
        [
            .. from file in Files
               from match in TypeName().Matches(file.Text)
               group Namespace().Match(file.Text).Value by match.Groups[1].Value into places
               where places.Distinct().Count() > 1
               orderby places.Key
               select places.Key,
        ];

        Assert.Equal(["ConfigActor", "PeerInbox", "ReplicaActor"], shared);
    }

    [GeneratedRegex(@"^namespace ([\w.]+);", RegexOptions.Multiline, matchTimeoutMilliseconds: -1)]
    private static partial Regex Namespace();

    [GeneratedRegex(@"(?<!APINTERNAL""\)\]\n)^public ", RegexOptions.Multiline, matchTimeoutMilliseconds: -1)]
    private static partial Regex TypeForUsers();

    [GeneratedRegex(
        @"^(?:public|internal) (?:[a-z]+ )*(?:class|struct|record|interface|enum) ([A-Z]\w*)",
        RegexOptions.Multiline, matchTimeoutMilliseconds: -1)]
    private static partial Regex TypeName();
}
