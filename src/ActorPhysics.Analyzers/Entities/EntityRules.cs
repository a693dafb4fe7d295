using System.Collections.Immutable;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>
/// The diagnostics of entities. They are errors, because most of these mistakes lose data without a sign.
/// </summary>
internal static class EntityRules
{
    private const string Page = "docs/guide/entities-analyzer.md";

    public static readonly DiagnosticDescriptor NoHandler = Rule(
        "AP0101", "A method looks like a handler, but is none",
        "{0} looks like the handler of {1}, but nothing calls it. {2}");

    public static readonly DiagnosticDescriptor BadHandler = Rule(
        "AP0102", "A handler has a wrong signature",
        "{0} cannot be a handler, so the node will not start. {1}");

    public static readonly DiagnosticDescriptor Unhandled = Rule(
        "AP0103", "An entity does not handle a message",
        "{0} does not handle {1}. Add a method Handle({1}) to it, or correct the entity or the message");

    public static readonly DiagnosticDescriptor Unanswered = Rule(
        "AP0104", "An entity cannot take the answer to its request",
        "{0} cannot take the answer to {1}. {2}");

    public static readonly DiagnosticDescriptor Forgotten = Rule(
        "AP0105", "An entity keeps data outside its state",
        "'{0}' will not last, because {1}. {2}");

    public static readonly DiagnosticDescriptor SideEffect = Rule(
        "AP0106", "A handler or transaction has a side effect",
        "{0} may run more than once or be discarded, so it must not use {1}. {2}");

    public static readonly DiagnosticDescriptor NotAwaited = Rule(
        "AP0107", "A handler or transaction does not await a task",
        "{0} does not await {1}, so it may end before that work does. {2}");

    public static readonly DiagnosticDescriptor BadStep = Rule(
        "AP0108", "A step of a process cannot work",
        "{0}. {1}");

    public static readonly DiagnosticDescriptor FreshId = Rule(
        "AP0109", "Each repeat of a request creates another entity",
        "A repeat draws another Guid, and so creates a second entity. {0}");

    public static readonly DiagnosticDescriptor LostUpdate = Rule(
        "AP0110", "An await lies between the read and the write of a value",
        "{0} reads '{1}' before the await, and so overwrites what its other tasks add meanwhile. Await into a "
            + "variable first");

    public static readonly DiagnosticDescriptor BadState = Rule(
        "AP0111", "A member of a state loses data",
        "{0}. {1}");

    public static ImmutableArray<DiagnosticDescriptor> All =>
    [
        Rules.Failed, NoHandler, BadHandler, Unhandled, Unanswered, Forgotten, SideEffect, NotAwaited, BadStep,
        FreshId, LostUpdate, BadState,
    ];

    private static DiagnosticDescriptor Rule(string id, string title, string message) =>
        new(id, title, $"{message} ({Page}).", "ActorPhysicsEntities", DiagnosticSeverity.Error,
            isEnabledByDefault: true);
}
