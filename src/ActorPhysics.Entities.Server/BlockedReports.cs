using ActorPhysics.Entities.Flows;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server;

/// <summary>Tells the health of the handlers that were given up and have not stopped.</summary>
internal static class BlockedReports
{
    private const string Trouble = "were given up and still occupy a thread. If they loop, only a restart ends them.";

    /// <param name="showsData">Whether the asker may see ids.</param>
    public static IEnumerable<NodeProblem> ProblemsOf(BlockedHandlers blocked, bool showsData) =>
        from run in blocked.Present
        let key = run.Entity.ToStringUtf8()
        group key by (Type: key.Split('/')[0], run.Request) into keys
        let withoutId = $"{keys.Count()} run(s) of the handler of {keys.Key.Request} in '{keys.Key.Type}' {Trouble}"
        let text = showsData ? $"{withoutId} One is of '{keys.First()}'." : withoutId
        select new NodeProblem(text, BlocksReadiness: false) { OfEntities = withoutId };
}
