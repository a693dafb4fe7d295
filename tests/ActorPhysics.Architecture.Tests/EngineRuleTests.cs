using System.Text.RegularExpressions;

namespace ActorPhysics.Architecture.Tests;

/// <summary>The engine asks a machine through small interfaces, and knows none by name. The config group's machine is a part of the engine.</summary>
public sealed partial class EngineRuleTests
{
    private static readonly string[] Machines = ["StateMachines/BuiltIn/", "StateMachines/Streams/"];

    // The list of the built-in machines, and what reports on streams to operators.
    private static readonly string[] Exceptions = ["BuiltInMachines.cs", "DesignCard.cs", "ConsumerLags.cs"];

    [Theory]
    [InlineData("ActorPhysics.Machines")]
    [InlineData("ActorPhysics.Nodes")]
    public void The_engine_names_no_machine(string project)
    {
        string[] engine =
        [
            .. Repository.Sources(Path.Combine("src", project))
                .Where(path => !Machines.Any(path.Replace('\\', '/').Contains) && !Exceptions.Contains(Path.GetFileName(path))),
        ];

        Assert.NotEmpty(engine);
        Assert.DoesNotContain(engine, path => NameOfMachine().IsMatch(File.ReadAllText(path)));
    }

    [GeneratedRegex(@"\b(Kv|Register|Stream|Escrow|Entity)Machine\b|\bEntityTables\b", RegexOptions.NonBacktracking)]
    private static partial Regex NameOfMachine();
}
