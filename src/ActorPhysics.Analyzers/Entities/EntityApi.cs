using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Entities;

/// <summary>Recognizes the types and methods of ActorPhysics.Entities, which the analyzer cannot reference.</summary>
internal static class EntityApi
{
    public const string Entity = "ActorPhysics.Entities.Entity";
    public const string Process = "ActorPhysics.Entities.Processes.Process";
    public const string Step = "ActorPhysics.Entities.Processes.Step";
    public const string Actions = "ActorPhysics.Entities.EntityActions";
    public const string Client = "ActorPhysics.Entities.EntityClient";
    public const string Ref = "ActorPhysics.Entities.EntityRef";
    public const string Tester = "ActorPhysics.Entities.EntityTester";
    public const string Transaction = "ActorPhysics.Entities.EntityTransaction";
    public const string Http = "Microsoft.AspNetCore.Http.EntityHttpExtensions";
    public const string Answer = "ActorPhysics.Entities.Answer";
    public const string Answers = "ActorPhysics.Entities.Answers";

    private const string Request = "ActorPhysics.Entities.IRequest";

    public static bool IsEntity(INamedTypeSymbol type) => type.BaseType.AndBases().Any(each => each.Name == "Entity" && each.FullName() == Entity);

    /// <summary>The full name of the class that declares the method.</summary>
    public static string Owner(this IInvocationOperation call) => call.TargetMethod.ContainingType?.FullName() ?? "";

    public static bool IsTransact(IInvocationOperation call) => call.TargetMethod.Name == "TransactAsync" && call.Owner() is Client or Http;

    /// <summary>For an AskAsync on an EntityRef, the Get that returned the handle. Null if that is not known.</summary>
    public static IInvocationOperation? GetBefore(IInvocationOperation ask, SourceCode code) =>
        ask.TargetMethod.Name == "AskAsync" && ask.Owner() is Ref or Http && ask.Receiver() is { } handle
        && code.Origin(handle) is IInvocationOperation { TargetMethod: { Name: "Get", Arity: 1 } } get
        && get.Owner() is Client or Transaction or Actions
            ? get
            : null;

    /// <summary>The T of each IRequest&lt;T&gt; that the type implements.</summary>
    public static ITypeSymbol[] RepliesOf(ITypeSymbol request) =>
        [.. request.AllInterfaces.Where(each => each.Arity == 1 && each.FullName() == Request).Select(each => each.TypeArguments[0])];

    /// <summary>What a handler replies, without the task around it. Null if it replies nothing.</summary>
    public static ITypeSymbol? ReplyOf(IMethodSymbol handler) => handler.ReturnType switch
    {
        { SpecialType: SpecialType.System_Void } => null,
        INamedTypeSymbol task when IsTask(task) => task.TypeArguments.FirstOrDefault(),
        var reply => reply,
    };

    public static bool IsTask(ITypeSymbol type) => type.FullName() is "System.Threading.Tasks.Task" or "System.Threading.Tasks.ValueTask";
}
