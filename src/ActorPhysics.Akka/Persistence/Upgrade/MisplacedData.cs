using ActorPhysics.Akka.Configuration;
using Akka.Configuration;
using Akka.Event;

namespace ActorPhysics.Akka.Persistence.Upgrade;

/// <summary>
/// Release 0.1.0 took its databases from the configuration that the setup had when <c>WithActorPhysics</c> was called, by default actorphysics.db in the current
/// folder. A node whose data lies there must not start empty on the configured database.
/// </summary>
internal static class MisplacedData
{
    /// <summary>Returns the database that holds the data.</summary>
    /// <param name="early">The setup's configuration when <c>WithActorPhysics</c> was called.</param>
    /// <param name="idPrefix">Starts the persistence ids to look for.</param>
    /// <exception cref="PhysicsConfigurationException">It is not certain which of two databases is the right one.</exception>
    public static PluginDatabase Locate(PluginDatabase configured, Config early, string idPrefix, ILoggingAdapter log)
    {
        bool IsOtherFile(PluginDatabase candidate) => candidate.FilePath is { } file && file != configured.FilePath;
        bool IsConfiguredEmpty() => configured.FilePath is not null && !configured.HasRows(idPrefix);

        PluginDatabase former = configured.MovedTo(early);
        bool wasInUse = IsOtherFile(former);
        PluginDatabase other = wasInUse ? former : configured.MovedTo(Config.Empty);
        string setting = $"{configured.Plugin}.connection-string";
        if (!IsOtherFile(other) || !other.HasRows(idPrefix))
        {
            if (wasInUse && configured.Plugin == PluginDatabase.Journal && IsConfiguredEmpty())
            {
                log.Warning(
                    "This node starts empty in {0}. If it first ran on release 0.1.0, stop it: its data is in {1} in the folder that it was started from",
                    configured.FilePath, Path.GetFileName(other.FilePath));
            }

            return configured;
        }

        string problem = $"{other.FilePath} holds data of this node, but {setting} names {configured.FilePath ?? "another database"}. "
            + "If that data is current, name its file in the setting, or stop the node and move the file there together with its -wal file. If it is obsolete, move it away";
        bool isEmpty = IsConfiguredEmpty();
        if (wasInUse != isEmpty)
        {
            // Either the file was in use and the configured database may have data too, or the node would now start empty beside it.
            throw new PhysicsConfigurationException(problem);
        }

        log.Warning("{0}. The node uses {1}", problem, wasInUse ? other.FilePath : "the configured database");
        return wasInUse ? other : configured;
    }
}
