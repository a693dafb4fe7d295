using System.Reflection;
using System.Text;
using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Emit;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Docs.Tests;

/// <summary>Compiles the sources of the template's <c>--machine</c>, and runs its fast tests and its handling of failures.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class TemplateTests
{
    private const string Secret = "node 10.0.0.7 has a problem";

    private static readonly Lazy<Assembly> Service = new(() =>
    {
        string[] files = ["Program.cs", "Bank.cs", "Problems.cs", "tests/BankTests.cs", "tests/BankSpec.cs"];
        using var image = new MemoryStream();
        EmitResult result = ExampleTests.EmptyProject.AddSyntaxTrees(files.Select(file => ExampleTests.Parse(Pages.Read($"{ExampleTests.Template}/machine/{file}")))).Emit(image);
        Assert.True(result.Success, string.Join<Diagnostic>('\n', result.Diagnostics));
        return Assembly.Load(image.ToArray());
    });

    [Theory]
    [InlineData("Deposits_add_up_and_emit_nothing")]
    [InlineData("The_bank_survives_crashes_partitions_and_restarts")]
    [InlineData("The_logs_of_earlier_releases_give_the_same_results")]
    public void A_test_of_the_template_passes(string test)
    {
        Type tests = Service.Value.GetType("BankTests", throwOnError: true)!;
        Assert.Null(Record.Exception(tests.GetMethod(test)!.CreateDelegate<Action>(Activator.CreateInstance(tests))));
    }

    [Fact]
    public void The_bank_of_the_benchmark_compiles_in_the_template()
    {
        const string Benchmark = "tests/ActorPhysics.Peers/TemplateBank";
        string[] files = [$"{ExampleTests.Template}/machine/Program.cs", $"{ExampleTests.Template}/machine/Problems.cs", $"{Benchmark}/Bank.cs", $"{Benchmark}/Transfers.cs"];
        Compilation service = ExampleTests.EmptyProject.AddSyntaxTrees(files.Select(file => ExampleTests.Parse(Pages.Read(file))));
        Assert.DoesNotContain(service.GetDiagnostics(), found => found.Severity == DiagnosticSeverity.Error);
    }

    [Fact]
    public void The_orders_of_the_benchmark_compile()
    {
        Compilation orders = ExampleTests.EmptyProject
            .WithOptions(ExampleTests.EmptyProject.Options.WithOutputKind(OutputKind.DynamicallyLinkedLibrary))
            .AddSyntaxTrees(ExampleTests.Parse(Pages.Read("tests/ActorPhysics.Peers/TemplateOrders/Orders.cs")))
            .AddSyntaxTrees(ExampleTests.Parse(Pages.Read("tests/ActorPhysics.Peers/TemplateOrders/Checkouts.cs")));
        Assert.DoesNotContain(orders.GetDiagnostics(), found => found.Severity == DiagnosticSeverity.Error);
    }

    [Theory]
    [InlineData("/fail/TimedOut/true", 504, "\"mayHaveTakenEffect\":true")]
    [InlineData("/fail/Unavailable/false", 503, "\"mayHaveTakenEffect\":false")]
    [InlineData("/fail/Unavailable/true", 504, "\"mayHaveTakenEffect\":true")]
    [InlineData("/fail/TimedOut/true", 504, "If you repeat it, it may take effect twice.")]
    [InlineData("/fail/Unavailable/false", 503, "The request changed nothing.")]
    [InlineData("/fail/Refused/false", 422, "\"status\":422")]
    [InlineData("/fail/BadRequest/false", 400, "\"status\":400")]
    [InlineData("/throw", 500, "\"status\":500")]
    [InlineData("/body", 400, "\"status\":400")]
    public async Task A_failure_gets_its_status_and_no_details_even_in_development(string path, int status, string member)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(new WebApplicationOptions { EnvironmentName = "Development" });
        builder.Logging.ClearProviders();
        builder.Services.AddAkka("bank", _ => { }).AddHealthChecks();
        Type problems = Service.Value.GetType("Problems", throwOnError: true)!;
        problems.GetMethod("AddProblems")!.Invoke(null, [builder.Services]);
        await using WebApplication app = builder.Build();
        app.UseActorPhysics();
        app.MapPost("/fail/{outcome}/{mayHave}", void (ResponseOutcome outcome, bool mayHave) => throw new OperationException(new OperationReply(outcome, mayHave) { Detail = Secret }));
        app.MapPost("/throw", void () => throw new InvalidOperationException(Secret));
        app.MapPost("/body", (Dictionary<string, int> body) => body.Count);
        app.Urls.Add("http://127.0.0.1:0");
        await app.StartAsync(CancellationToken.None);

        using var http = new HttpClient();
        using var content = new StringContent("{", Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await http.PostAsync(new Uri(app.Urls.Single() + path), content, CancellationToken.None);
        string text = await response.Content.ReadAsStringAsync(CancellationToken.None);

        Assert.Equal((status, "application/problem+json"), ((int)response.StatusCode, response.Content.Headers.ContentType?.MediaType));
        Assert.Contains(member, text, StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, text, StringComparison.Ordinal);
        Assert.DoesNotContain("Exception", text, StringComparison.Ordinal);
    }
}
