using ActorPhysics.Entities.Crashes;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Server.Crashes;

/// <summary>Tells operators what is suspect or set aside: in the log, the health and the dashboard. Used on the loop.</summary>
internal sealed partial class CrashReports(ILogger logger)
{
    private const string WithoutData = "work of an entity is set aside, because it has ended a node's process";

    private string[] _logged = [];

    /// <param name="showsData">Whether the asker may see ids.</param>
    public static IEnumerable<NodeProblem> ProblemsOf(CrashRecord evidence, bool showsData) => evidence.Proven
        .Select(charge => showsData ? charge.Describe() : WithoutData)
        .Distinct()
        .Select(text => new NodeProblem(text, BlocksReadiness: false) { Stall = WithoutData, IsOfCrashes = true });

    public static IEnumerable<SetAsideWork> RowsOf(CrashRecord evidence) =>
        evidence.Proven.Select(charge => new SetAsideWork { Entity = charge.Work.Entity, Description = charge.Describe() });

    public void LogLastEnd(Incident[] incidents)
    {
        foreach (Incident each in incidents)
        {
            WasRunning(logger, each.Points > 1 ? LogLevel.Warning : LogLevel.Information, each.Work);
        }
    }

    public void LogChanges(CrashRecord evidence)
    {
        string[] proven = [.. evidence.Proven.Select(charge => charge.Describe())];
        foreach (string finding in proven.Except(_logged))
        {
            SetAside(logger, finding);
        }

        _logged = proven;
    }

    public void LogNoFile(LogLevel level, string reason) => NoFile(logger, level, reason);

    [LoggerMessage(Message = "This node's last process ended while it ran {Work}")]
    private static partial void WasRunning(ILogger logger, LogLevel level, Work work);

    [LoggerMessage(Level = LogLevel.Error, Message = "From now on {Finding}. It goes on under another build, or after 'actorphysics entities retry'")]
    private static partial void SetAside(ILogger logger, string finding);

    [LoggerMessage(Message = "This node cannot find out which work ends its process: {Reason}")]
    private static partial void NoFile(ILogger logger, LogLevel level, string reason);
}
