using ActorPhysics.Entities.Crashes;
using ActorPhysics.Nodes;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Server.Crashes;

/// <summary>Connects a node's <see cref="CrashGuard"/> with its files, its log and the other nodes.</summary>
internal static class CrashWatch
{
    /// <summary>Call it on the loop, before any replica runs. It reads and writes the files.</summary>
    /// <returns>What to dispose of when the node stops.</returns>
    public static IDisposable? Start(NodeCore node, CrashGuard guard)
    {
        var reports = new CrashReports(node.Logger);
        var exchange = new EvidenceExchange(node, guard);
        var changes = new LoopQueue<CrashGuard>(node.Loop, changed =>
        {
            reports.LogChanges(changed.Evidence);
            exchange.OnChanged();
        });
        guard.Changed += () => changes.Add(guard);
        if (node.Catalog.Store is not { } store)
        {
            reports.LogNoFile(LogLevel.Information, "its journal is not in a local file, and store.dir is not set");
            return null;
        }

        var files = new CrashFiles(guard, store.Folder);
        reports.LogLastEnd(files.Recover());
        if (files.TryOpen() is { } reason)
        {
            reports.LogNoFile(LogLevel.Warning, reason);
        }

        var watcher = new WorkWatcher(guard, files);
        watcher.Start();
        return watcher;
    }
}
