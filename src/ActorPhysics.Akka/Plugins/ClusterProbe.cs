using ActorPhysics.Akka.Configuration;
using ActorPhysics.Client;
using Akka.Coordination;
using Akka.Persistence;

namespace ActorPhysics.Akka.Plugins;

/// <summary>Finds the health of the groups that a plugin uses: healthy if they serve a linearizable read, degraded if one of them refuses writes.</summary>
/// <param name="subject">Names the groups in a sentence.</param>
/// <param name="usesGroup">Is given a group's name.</param>
internal sealed class ClusterProbe(ActorPhysicsClient client, string subject, Func<string, bool> usesGroup, Func<CancellationToken, Task> read)
{
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromMilliseconds(500);

    public async Task<PersistenceHealthCheckResult> CheckAsync(TimeSpan patience, CancellationToken cancellation)
    {
        // A read gives its reason only at the request timeout, for which no probe waits. Nodes that refuse a connection give theirs at once.
        Task<List<NodeReport>> survey = client.SurveyAsync(StatusTimeout, cancellation);
        try
        {
            await read(cancellation).WaitAsync(patience, cancellation).ConfigureAwait(false);
            return RefusalIn(await survey.ConfigureAwait(false)) is { } refusal
                ? new PersistenceHealthCheckResult(PersistenceHealthStatus.Degraded, refusal)
                : new PersistenceHealthCheckResult(PersistenceHealthStatus.Healthy, "Every shard has a quorum.");
        }
        catch (Exception failure) when (failure is TimeoutException or QuorumUnavailableException or LeaseTimeoutException || PluginConnection.IsOutage(failure))
        {
            List<NodeReport> nodes = survey.IsCompletedSuccessfully ? await survey.ConfigureAwait(false) : [];
            string troubles = string.Concat(nodes.Where(node => node.Status is null).Select(node => $" {node.Trouble}"));
            return new PersistenceHealthCheckResult(PersistenceHealthStatus.Unhealthy, $"No quorum of {subject} answers.{troubles}", failure);
        }
        catch (Exception wrong) when (wrong is PhysicsConfigurationException or LeaseException)
        {
            return new PersistenceHealthCheckResult(PersistenceHealthStatus.Unhealthy, wrong.Message, wrong);
        }
    }

    private string? RefusalIn(List<NodeReport> nodes) => (
        from report in nodes
        from each in report.Status?.Groups ?? []
        where each.LeaderNode == report.Status!.Node && usesGroup(each.Name)
        from reason in new[] { each.QuotaReached, each.Obstacle }
        where reason.Length > 0
        select $"'{each.Name}' refuses writes: {reason}").FirstOrDefault();
}
