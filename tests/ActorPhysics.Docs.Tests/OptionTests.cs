using ActorPhysics.Akka;
using Markdig.Extensions.Tables;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace ActorPhysics.Docs.Tests;

public sealed class OptionTests
{
    [Fact]
    public void The_manual_lists_exactly_the_public_options()
    {
        IEnumerable<string> listed = Pages.Parse("docs/reference/options.md").Descendants<TableRow>()
            .SelectMany(row => row[0].Descendants<CodeInline>().Select(code => code.Content));

        Assert.Equal(KeysOf(typeof(ActorPhysicsOptions)).Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
    }

    private static IEnumerable<string> KeysOf(Type options) => options.GetProperties().SelectMany(option =>
        IsSection(option.PropertyType) ? KeysOf(option.PropertyType).Select(key => $"{option.Name}:{key}") : [option.Name]);

    private static bool IsSection(Type type) => type.IsClass && type.Assembly == typeof(ActorPhysicsOptions).Assembly;
}
