using System.Collections.Immutable;

namespace ActorPhysics.Analyzers;

/// <summary>
/// The diagnostics of state machines. They are errors, because these mistakes lose data or make replicas differ.
/// </summary>
internal static class Rules
{
    private const string Page = "docs/engine/writing-a-machine.md#rules";

    public static readonly DiagnosticDescriptor Clock = Rule(
        "AP0001", "A state machine reads a clock",
        "{0} reads the clock ({1}), so replicas and replays compute different states. Use context.Time, or put the time in the command");

    public static readonly DiagnosticDescriptor Random = Rule(
        "AP0002", "A state machine draws a random value",
        "{0} draws a random value ({1}), so replicas and replays compute different states. Put the value in the command, or derive it from context.Coordinate and context.Ordinal");

    public static readonly DiagnosticDescriptor Outside = Rule(
        "AP0003", "A state machine uses I/O, its environment or threads",
        "{0} uses I/O, its environment or threads ({1}), again on every replica and in every replay. Put inputs and settings in a command, and call other systems with context.Emit");

    public static readonly DiagnosticDescriptor HashOrder = Rule(
        "AP0004", "A state machine depends on hash order or hash codes",
        "{0} depends on {1}, which differs between replicas. {2}");

    public static readonly DiagnosticDescriptor MutableStatic = Rule(
        "AP0005", "A state machine uses a mutable static",
        "{0} uses the mutable static '{1}', which all machines of a process share and no snapshot holds. Keep it in the machine's state or make it constant; mark a cache or a counter [NotState]");

    public static readonly DiagnosticDescriptor WriteInQuery = Rule(
        "AP0006", "Query changes the state",
        "{0}.Query changes '{1}' on one replica only. Make the change a command; mark a cache or a counter [NotState]");

    public static readonly DiagnosticDescriptor NotCaptured = Rule(
        "AP0007", "Capture leaves out state",
        "{0}.Capture leaves out '{1}', which commands change, so a restart loses it. Capture and restore it, or rebuild it in Restore; mark a cache or a counter [NotState]");

    public static readonly DiagnosticDescriptor NotRestored = Rule(
        "AP0008", "Restore leaves out state",
        "{0}.Restore does not set '{1}', which commands change, so a restart loses it. Set it from the snapshot");

    public static readonly DiagnosticDescriptor SharedByFork = Rule(
        "AP0009", "Fork shares mutable state",
        "{0}.Fork shares {1}, which commands change in place, so an aborted transaction changes the real state. Make it immutable, or copy all of it");

    public static readonly DiagnosticDescriptor NotForked = Rule(
        "AP0010", "Fork leaves out state",
        "{0}.Fork leaves out '{1}', which commands change, so transactions are tried on a wrong state. Give it to the copy");

    /// <summary>It has a category of its own, so that a program that raises the rules does not fail for a bug of ours.</summary>
    public static readonly DiagnosticDescriptor Failed = new(
        "AP0000", "Code was not checked", "{0} was not checked, because of a bug in the analyzer: {1}", "ActorPhysicsInternal",
        DiagnosticSeverity.Info, isEnabledByDefault: true);

    public static ImmutableArray<DiagnosticDescriptor> All =>
        [Failed, Clock, Random, Outside, HashOrder, MutableStatic, WriteInQuery, NotCaptured, NotRestored, SharedByFork, NotForked];

    private static DiagnosticDescriptor Rule(string id, string title, string message) =>
        new(id, title, $"{message} ({Page}).", "ActorPhysics", DiagnosticSeverity.Error, isEnabledByDefault: true);
}
