using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Checks;

/// <summary>The library members whose result or effect depends on where and when they run.</summary>
internal static class ImpureMembers
{
    private static readonly string[] OutsideNamespaces =
    [
        "System.Net.Sockets", "System.Net.NetworkInformation", "System.Net.Http.Json", "System.IO.Pipes", "System.IO.MemoryMappedFiles", "System.Threading.Channels",
        "System.Threading.Tasks", "Microsoft.Extensions.Configuration", "Microsoft.Extensions.Options", "Microsoft.Extensions.Caching", "Microsoft.EntityFrameworkCore",
        "Dapper", "StackExchange.Redis", "MongoDB.Driver", "Confluent.Kafka", "RabbitMQ.Client",
    ];

    /// <summary>The rule that the operation breaks, if any.</summary>
    public static DiagnosticDescriptor? RuleFor(IOperation operation)
    {
        if (operation.Member() is not { ContainingType: { } type } member || member is IFieldSymbol)
        {
            return null;
        }

        // Whatever returns a task waits for something, whoever wrote it.
        bool isAsync = operation is IInvocationOperation { Type: { } result } && result.IsIn("System.Threading.Tasks");
        return type.AndBases().Concat(type.AllInterfaces).Select(each => RuleFor(each.FullName(), member.Name, operation)).FirstOrDefault(rule => rule is not null)
            ?? (isAsync || OutsideNamespaces.Any(type.IsIn) ? Rules.Outside : null);
    }

    /// <summary>Whether a call of GetHashCode gives another number in each process.</summary>
    public static bool IsUnstableHash(IOperation operation, SourceCode code) => operation is IInvocationOperation { TargetMethod: { ContainingType: { } type } method } call
        && (type.FullName() == "System.HashCode"
            ? method.Name is "Combine" or "ToHashCode"
            : method.Name == "GetHashCode" && code.BodiesOf(method).Count == 0 && !HasStableHash((call.Arguments.FirstOrDefault()?.Value ?? call.Instance)?.Unconverted().Type));

    private static bool HasStableHash(ITypeSymbol? type) => type is null or { TypeKind: TypeKind.Enum or TypeKind.TypeParameter } or { IsValueType: true, SpecialType: not SpecialType.None }
        || type.FullName() is "System.Guid" or "System.TimeSpan" or "System.DateTimeOffset" or "System.DateOnly" or "System.Nullable";

    private static DiagnosticDescriptor? RuleFor(string type, string member, IOperation operation) => (type, member) switch
    {
        ("System.DateTime" or "System.DateTimeOffset", "Now" or "UtcNow" or "Today") => Rules.Clock,
        ("System.Environment", "TickCount" or "TickCount64") => Rules.Clock,
        ("System.Diagnostics.Stopwatch", not ".ctor") => Rules.Clock,
        ("System.TimeProvider", "GetUtcNow" or "GetLocalNow" or "GetTimestamp" or "GetElapsedTime" or "CreateTimer") => Rules.Clock,
        ("NodaTime.IClock" or "Microsoft.Extensions.Internal.ISystemClock" or "Akka.Actor.ITimeProvider", _) => Rules.Clock,

        ("System.Guid", "NewGuid" or "CreateVersion7") => Rules.Random,
        ("System.Ulid", "NewUlid") => Rules.Random,
        ("System.Random", "Shared") => Rules.Random,
        ("System.Random", ".ctor") when operation is IObjectCreationOperation { Arguments.IsEmpty: true, Type.Name: "Random" } => Rules.Random,
        ("System.Security.Cryptography.RandomNumberGenerator", _) => Rules.Random,
        ("System.Linq.Enumerable", "Shuffle") or ("System.IO.Path", "GetRandomFileName") => Rules.Random,

        ("System.Environment", not "NewLine") => Rules.Outside,
        ("System.DateTime" or "System.DateTimeOffset", "ToLocalTime" or "LocalDateTime") or ("System.TimeZoneInfo", "Local") => Rules.Outside,
        ("System.Globalization.CultureInfo", "CurrentCulture" or "CurrentUICulture") => Rules.Outside,
        ("System.Console", "Read" or "ReadLine" or "ReadKey" or "In") => Rules.Outside,
        ("System.AppContext" or "System.Diagnostics.Process" or "System.Configuration.ConfigurationManager", _) => Rules.Outside,
        ("System.IO.File" or "System.IO.Directory" or "System.IO.FileSystemInfo" or "System.IO.FileStream" or "System.IO.DriveInfo" or "System.IO.RandomAccess", _) => Rules.Outside,
        ("System.IO.Path", "GetTempPath" or "GetTempFileName" or "Exists") => Rules.Outside,
        ("System.IO.StreamReader" or "System.IO.StreamWriter", ".ctor") when operation is IObjectCreationOperation creation
            && creation.Arguments.Any(argument => argument.Parameter?.Name == "path") => Rules.Outside,
        ("System.Net.Http.HttpMessageInvoker" or "System.Net.WebClient" or "System.Net.WebRequest" or "System.Net.Dns" or "System.Net.Mail.SmtpClient", not ".ctor") => Rules.Outside,
        ("System.Data.IDbConnection" or "System.Data.IDbCommand" or "System.Data.Common.DbDataSource" or "Microsoft.EntityFrameworkCore.DbContext" or "Grpc.Core.ClientBase", _) => Rules.Outside,
        ("Akka.Actor.ICanTell" or "Akka.Actor.ActorRefImplicitSenderExtensions", "Tell" or "Forward") => Rules.Outside,
        ("System.Threading.Thread" or "System.Threading.ThreadPool" or "System.Threading.Timer" or "System.Timers.Timer" or "System.Linq.ParallelEnumerable", _) => Rules.Outside,
        _ => null,
    };
}
