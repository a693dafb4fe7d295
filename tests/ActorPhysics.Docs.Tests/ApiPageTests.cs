using System.ComponentModel;
using System.Reflection;
using Markdig.Extensions.Tables;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace ActorPhysics.Docs.Tests;

public sealed class ApiPageTests
{
    [Fact]
    public void Every_listed_type_is_in_its_namespace_and_offered_by_completion()
    {
        string[] listed = [.. Pages.Parse("docs/reference/api.md").Descendants<TableRow>().Where(row => !row.IsHeader)
            .Select(row => string.Join('.', row.Descendants<CodeInline>().Take(2).Reverse().Select(code => code.Content)))];
        IEnumerable<string> offered = Directory.EnumerateFiles(AppContext.BaseDirectory, "ActorPhysics.*.dll")
            .SelectMany(path => Assembly.LoadFrom(path).ExportedTypes)
            .Where(type => type.GetCustomAttribute<EditorBrowsableAttribute>(inherit: false) is null)
            .Select(type => type.FullName!.Split('`')[0]);

        Assert.NotEmpty(listed);
        Assert.Empty(listed.Except(offered));
    }
}
