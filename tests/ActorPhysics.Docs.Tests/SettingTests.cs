using System.Text.RegularExpressions;
using ActorPhysics.Architecture.Tests;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace ActorPhysics.Docs.Tests;

/// <summary>
/// The reference files define the settings. ReferenceFileTests in ActorPhysics.Hosting.Tests compares them with the bound options, and this class
/// with the manual and with the paths that the sources read directly.
/// </summary>
public sealed partial class SettingTests
{
    private const string Root = "actorphysics.";

    private static readonly string[] ReferenceFiles = ["actorphysics.reference.conf", "akka-reference.conf", "akka-persistence.conf"];
    private static readonly HashSet<string> Defined = [.. ReferenceFiles.SelectMany(file => PathsIn(Pages.Read($"hocon/{file}")))];

    // The user chooses the keys below these, or Akka.Persistence.Sql defines them.
    private static readonly string[] OpenSections = [".quorum.weights", ".quorum.zones", ".journal.default", ".snapshot-store.default"];
    private static readonly string[] SecondNames = ["protocol.session-timeout"];
    private static readonly string[] Lookalikes = ["cluster.local", "actorphysics.entity.id"];

    [Fact]
    public void Every_setting_in_the_text_exists() => Mention.AssertAllKnown(Mention.Spans, UnknownInSpan);

    [Fact]
    public void Every_setting_in_an_example_exists() => Mention.AssertAllKnown(Mention.Blocks, UnknownInBlock);

    [Fact]
    public void Every_setting_that_the_sources_name_is_in_a_reference_file()
    {
        Mention[] literals = [.. Repository.Sources("src").SelectMany(file => Literal().Matches(File.ReadAllText(file))
            .Select(match => new Mention(file, match.Groups["path"].Value)))];

        Assert.NotEmpty(literals);
        Mention.AssertAllKnown(literals, UnknownInSpan);
    }

    [Theory]
    [InlineData("node.loop = 2", "actorphysics.node.loop")]
    [InlineData("actorphysics.nodes.loops", "actorphysics.nodes.loops")]
    public void A_wrong_setting_in_the_text_is_noticed(string span, string path) => Assert.Equal(path, Assert.Single(UnknownInSpan(span)));

    [Theory]
    [InlineData("actorphysics {\n  node { id = ${NODE}, loop = 2 }\n}", "actorphysics.node.loop")]
    [InlineData("akka.persistence.journal.actorphysics.shard = 2", "akka.persistence.journal.actorphysics.shard")]
    public void A_wrong_setting_in_an_example_is_noticed(string block, string path) => Assert.Equal(path, Assert.Single(UnknownInBlock(block)));

    private static IEnumerable<string> UnknownInSpan(string span)
    {
        string path = DottedName().Match(span).Groups["path"].Value;
        string[] keys = path.Split('.');

        // With one key after the root, it is a health check, a span or a file.
        bool isSetting = path.StartsWith(Root, StringComparison.Ordinal) ? keys.Length > 2 : Defined.Contains(Root + keys[0]);
        string full = path.StartsWith(Root, StringComparison.Ordinal) ? path : Root + path;
        return isSetting && keys[^1] is not ("conf" or "proto") && !Lookalikes.Contains(path) && !Exists(full) ? [full] : [];
    }

    private static IEnumerable<string> UnknownInBlock(string block) => StartOfHocon().IsMatch(block)
        ? PathsIn(Substitution().Replace(block, "1")).Where(path => path.Split('.').Contains("actorphysics") && !Exists(path))
        : [];

    private static bool Exists(string path) => Defined.Contains(path)
        || SecondNames.Any(name => path == Root + name)
        || OpenSections.Any(section => path.Contains(section, StringComparison.Ordinal));

    private static IEnumerable<string> PathsIn(string hocon) => PathsBelow("", ConfigurationFactory.ParseString(hocon).Root);

    private static IEnumerable<string> PathsBelow(string prefix, HoconValue value) => value.IsObject()
        ? value.GetObject().Items.SelectMany(item => PathsBelow($"{prefix}{item.Key}.", item.Value).Prepend(prefix + item.Key))
        : [];

    [GeneratedRegex(@"^(?<path>[a-z-]+(?:\.[a-z-]+)+)(?: =|$)", RegexOptions.NonBacktracking)]
    private static partial Regex DottedName();

    [GeneratedRegex(@"^(?:actorphysics(?:\.| \{)|akka\.[a-z.-]+ [={])", RegexOptions.NonBacktracking)]
    private static partial Regex StartOfHocon();

    [GeneratedRegex(@"\$\{[^}]*\}", RegexOptions.NonBacktracking)]
    private static partial Regex Substitution();

    [GeneratedRegex(@"\.(?:Get[A-Za-z]+|HasPath)\(""(?<path>actorphysics\.[a-z.-]+)""", RegexOptions.NonBacktracking)]
    private static partial Regex Literal();
}
