using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Nodes.Configuration;

/// <summary>
/// Looks for <see cref="RawText"/> in the settings that take any text. HOCON expands nothing inside quotes.
/// </summary>
internal static class RawTextChecks
{
    public static void Run(NodeOptions options, SettingFindings findings)
    {
        Check("node.data-dir", options.Node.DataDir);
        Check("node.zone", options.Node.Zone);
        Check("store.dir", options.Store.Dir);
        Check("archive.address", options.Archive.Address);
        Check("cluster.restore-from", options.Cluster.RestoreFrom);
        Check("cluster.discovery", options.Cluster.Discovery);
        Check("http.dashboard-token", options.Http.DashboardToken);
        Check("transport.tls.node-name-pattern", options.Transport.Tls.NodeNamePattern);
        foreach ((int index, AccessGrant grant) in options.Access.Grants.Index())
        {
            Check($"access.grants[{index}].client", grant.Client);
        }

        void Check(string key, string? text)
        {
            if (RawText.FindProblem(text) is { } problem)
            {
                findings.Conflict(problem, $"{NodeOptions.SectionName}.{key}");
            }
        }
    }
}
