using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Code;

/// <summary>Recognizes logs, metrics and traces. A machine may put anything into them.</summary>
internal sealed class Logging(SourceCode code, Uses uses)
{
    private const int MostHops = 6;

    private static readonly string[] Namespaces = ["Microsoft.Extensions.Logging", "System.Diagnostics.Metrics", "Serilog", "NLog", "log4net", "Prometheus", "OpenTelemetry"];

    public static bool IsLogCall(IOperation operation) => operation switch
    {
        IConditionalAccessOperation access => IsLogCall(access.WhenNotNull),
        IInvocationOperation { TargetMethod: { ContainingType: { } type } method } => type.FullName() switch
        {
            "System.Console" => method.Name is "Write" or "WriteLine",
            "System.IO.TextWriter" => operation.Receiver()?.Member()?.ContainingType.FullName() == "System.Console",
            "System.Diagnostics.Debug" or "System.Diagnostics.Trace" or "System.Diagnostics.Activity" or "System.Diagnostics.ActivitySource" => true,
            "Akka.Event.ILoggingAdapter" or "Akka.Event.LoggingExtensions" => true,
            _ => Namespaces.Any(type.IsIn) || method.HasAttribute("LoggerMessageAttribute"),
        },
        _ => false,
    };

    public static bool IsInLogCall(IOperation operation) => operation.AndAncestors().Any(IsLogCall);

    /// <summary>Whether the value ends only in logs, or in fields that are marked as not being state.</summary>
    public bool IsOnlyLogged(IOperation value) => IsOnlyLogged(value, MostHops);

    private bool IsOnlyLogged(IOperation value, int hops)
    {
        if (IsInLogCall(value))
        {
            return true;
        }

        foreach (IOperation each in value.AndAncestors())
        {
            if (uses.After(each) is { } later)
            {
                return hops > 0 && later.Count > 0 && later.All(use => IsOnlyLogged(use, hops - 1));
            }

            switch (each.Parent)
            {
                case IConditionalOperation { Type: null } branch when branch.Condition == each:
                    return OnlyLogs(branch.WhenTrue) && OnlyLogs(branch.WhenFalse);
                case IExpressionStatementOperation:
                    return each.Member()?.ContainingType.FullName() == "System.Diagnostics.Stopwatch";
                case { } parent when Mutations.Of(parent).Any():
                    return Mutations.Of(parent).All(mutation => mutation.Target.AndReceivers().Any(target => code.StorageOf(target)?.IsMarkedNotState() == true));
                case IBlockOperation:
                    return false;
            }
        }

        return value.Root().InitializedMember()?.IsMarkedNotState() == true;
    }

    private static bool OnlyLogs(IOperation? statement) => statement switch
    {
        null => true,
        IBlockOperation block => block.Operations.All(OnlyLogs),
        IExpressionStatementOperation expression => IsLogCall(expression.Operation),
        _ => false,
    };
}
