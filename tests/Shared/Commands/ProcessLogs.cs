using System.Reflection;
using ActorPhysics.Cli.Tests;
using Xunit.Sdk;

[assembly: ProcessLogs]

namespace ActorPhysics.Cli.Tests;

/// <summary>
/// Keeps what a test's processes have printed, in <c>process-logs/CLASS.METHOD</c> beside the test assembly. Those of fixtures are in
/// <c>process-logs/fixtures</c>. <c>.ci/report</c> prints the logs of a test that has failed.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class ProcessLogsAttribute : BeforeAfterTestAttribute
{
    private static readonly AsyncLocal<string?> Test = new();
    private static readonly Lazy<string> Root = new(EmptyRoot);

    /// <summary>The file for a process or node that the current test has started.</summary>
    public static string FileOf(string name)
    {
        DirectoryInfo folder = Directory.CreateDirectory(Path.Combine(Root.Value, Test.Value ?? "fixtures"));
        return Path.Combine(folder.FullName, $"{name}.log");
    }

    public override void Before(MethodInfo methodUnderTest) => Test.Value = $"{methodUnderTest.ReflectedType!.FullName}.{methodUnderTest.Name}";

    private static string EmptyRoot()
    {
        string root = Path.Combine(AppContext.BaseDirectory, "process-logs");
        if (Directory.Exists(root))
        {
            Directory.Delete(root, recursive: true);
        }

        return root;
    }
}
