using System.Xml.Linq;
using ActorPhysics.Analyzers;
using ActorPhysics.Testing;
using Markdig.Syntax;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Diagnostics;

namespace ActorPhysics.Docs.Tests;

/// <summary>
/// Compiles each C# block as a file of an ASP.NET Core project, together with the blocks of its page that only declare types.
/// The README must stand alone. Other pages may use the template's bank and ExampleContext.cs.
/// </summary>
public sealed class ExampleTests
{
    internal const string Template = "src/ActorPhysics.Templates/content";

    private static readonly string[] ImplicitUsings =
    [
        "System", "System.Collections.Generic", "System.IO", "System.Linq", "System.Net.Http", "System.Threading", "System.Threading.Tasks",
        "Microsoft.AspNetCore.Builder", "Microsoft.AspNetCore.Http", "Microsoft.Extensions.Configuration", "Microsoft.Extensions.DependencyInjection",
        "Microsoft.Extensions.Hosting", "Microsoft.Extensions.Logging",
    ];

    internal static readonly CSharpCompilation EmptyProject = CSharpCompilation.Create(
        "Example",
        [Parse(string.Concat(ImplicitUsings.Select(name => $"global using {name};")))],
        ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator).Select(path => MetadataReference.CreateFromFile(path)),
        new CSharpCompilationOptions(OutputKind.ConsoleApplication, nullableContextOptions: NullableContextOptions.Enable));

    private static readonly CSharpCompilation ProjectWithContext = EmptyProject.AddSyntaxTrees(
        Parse(Pages.Read("tests/ActorPhysics.Docs.Tests/ExampleContext.cs")), Parse($"namespace Examples;\n{Pages.Read($"{Template}/machine/Bank.cs")}"));

    public static TheoryData<string> PagesWithCode => [.. Pages.All.Where(page => Blocks(page).Any())];

    [Theory]
    [MemberData(nameof(PagesWithCode))]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void The_code_of_a_page_compiles(string page)
    {
        ILookup<bool, SyntaxTree> byStatements = Blocks(page).ToLookup(block => block.GetRoot().ChildNodes().OfType<GlobalStatementSyntax>().Any());
        CSharpCompilation project = (page == "README.md" ? EmptyProject : ProjectWithContext).AddSyntaxTrees(byStatements[false]);

        Diagnostic[] errors = [.. byStatements[true].DefaultIfEmpty(Parse("return;"))
            .SelectMany(program => project.AddSyntaxTrees(program).GetDiagnostics())
            .Where(diagnostic => diagnostic.Severity == DiagnosticSeverity.Error)];

        Assert.True(errors.Length == 0, string.Join<Diagnostic>('\n', errors));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task The_machines_of_the_pages_and_the_template_keep_the_rules()
    {
        foreach (string page in Pages.All.Where(page => Blocks(page).Any(block => block.ToString().Contains("StateMachine", StringComparison.Ordinal))))
        {
            CSharpCompilation project = (page == "README.md" ? EmptyProject : ProjectWithContext).AddSyntaxTrees(Blocks(page));
            Assert.Empty(await project.WithAnalyzers([new MachineAnalyzer()], new AnalyzerOptions([])).GetAnalyzerDiagnosticsAsync());
        }
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task The_entities_of_the_pages_and_the_template_keep_the_rules()
    {
        string[] template = ["Account.cs", "Program.cs", "tests/AccountTests.cs"];
        IEnumerable<CSharpCompilation> projects = Pages.All
            .Where(page => Blocks(page).Any(block => block.ToString().Contains("Entity", StringComparison.Ordinal)))
            .Select(page => (page == "README.md" ? EmptyProject : ProjectWithContext).AddSyntaxTrees(Blocks(page)))
            .Append(EmptyProject.AddSyntaxTrees(template.Select(file => Parse(Pages.Read($"{Template}/entity/{file}")))));
        foreach (CSharpCompilation project in projects)
        {
            Assert.Empty(await project.WithAnalyzers([new EntityAnalyzer()], new AnalyzerOptions([])).GetAnalyzerDiagnosticsAsync());
        }
    }

    [Fact]
    public void The_template_references_this_version() => Assert.Equal(
        XDocument.Parse(Pages.Read("Directory.Build.props")).Descendants("Version").Single().Value,
        XDocument.Parse(Pages.Read($"{Template}/Directory.Build.props")).Descendants("ActorPhysicsVersion").Single().Value);

    private static IEnumerable<SyntaxTree> Blocks(string page) => Pages.Parse(page).Descendants<FencedCodeBlock>()
        .Where(block => block.Info == "csharp")
        .Select(block => Parse($"#line {block.Line + 2} \"{page}\"\n{block.Lines}"));

    internal static SyntaxTree Parse(string code) => CSharpSyntaxTree.ParseText(code);
}
