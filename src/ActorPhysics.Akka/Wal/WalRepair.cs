using System.Diagnostics;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage;
using ActorPhysics.Nodes.Storage.Journal;
using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Event;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Akka.Wal;

/// <summary>Lets a node whose log has lost events rejoin, once the other nodes are seen to have its data. See docs/design/damaged-log.md.</summary>
/// <param name="loss">Describes the damage in whole sentences.</param>
internal sealed class WalRepair(ExtendedActorSystem system, PhysicsSettings settings, string loss)
{
    private const int PauseMs = 500;

    private bool IsStopping => CoordinatedShutdown.Get(system).ShutdownReason is not null || system.WhenTerminated.IsCompleted
        || Application?.ApplicationStopping.IsCancellationRequested == true;

    private IHostApplicationLifetime? Application => system.Settings.Setup.Get<DependencyResolverSetup>().HasValue
        ? ActorPhysicsHostingExtensions.ServicesOf(system).GetService<IHostApplicationLifetime>()
        : null;

    /// <summary>Replaces the log. It blocks the node's start, so nothing of the node runs meanwhile.</summary>
    /// <exception cref="JournalUnfitException">The repair is not possible, and nothing was changed.</exception>
    public void Run(IDisk disk, DamagedFiles files)
    {
        if ((ObstacleInSettings() ?? files.Obstacle) is { } obstacle)
        {
            throw Refusal(obstacle);
        }

        RepairEvidence evidence = AwaitQuorums();
        files.Replace(folder => WriteLog(disk, folder, [.. evidence.LostReplicas()]));
        system.Log.Error("{0} The node has set its files aside, and copies its data from the other nodes. Check its disk", loss);
    }

    private string? ObstacleInSettings()
    {
        if (settings.WalRepairTimeout == TimeSpan.Zero)
        {
            return $"{WalSettings.Plugin}.repair-timeout is 0";
        }

        return settings.Options.Cluster.Discovery is null && settings.Nodes.All(listed => listed.Node == settings.Node)
            ? "its settings name no other node"
            : null;
    }

    private RepairEvidence AwaitQuorums()
    {
        using var survey = new RepairSurvey(system, settings);
        long began = Stopwatch.GetTimestamp();
        HashSet<string> logged = [];
        while (true)
        {
            RepairEvidence evidence = survey.Take();
            if (evidence.Obstacles().FirstOrDefault() is not { } obstacle)
            {
                return evidence;
            }

            string reason = evidence.Silent is [] ? obstacle : $"{obstacle} (no answer from {string.Join(", ", evidence.Silent)})";
            if (IsStopping || Stopwatch.GetElapsedTime(began) >= settings.WalRepairTimeout)
            {
                throw Refusal(reason);
            }

            if (logged.Add(reason))
            {
                system.Log.Warning("{0} Its repair waits, because {1}", loss, reason);
            }

            Task.WaitAny([system.WhenTerminated], PauseMs, CancellationToken.None);
        }
    }

    private void WriteLog(IDisk disk, string folder, RegistryItem[] registry)
    {
        WriteAheadJournalOptions options = NodeStorage.OptionsOf(settings.Options.Journal) with { ReserveBytes = 0 };
        using WriteAheadJournal log = WriteAheadJournal.Open(disk, folder, options, NullLogger.Instance);
        JournalStreamId stream = WalFormat.StreamOf(RegistryActor.IdOf(settings.Cluster, settings.Node));
        JournalRecord record = WalFormat.Encode(new RegistryChanged(RegistryCodec.Encode(registry), ReplacesAll: true));
        log.Replay(stream);
        ReplicaRebirth.AppendRecords(log, stream, JournalSequence.First, [record]);
    }

    private JournalUnfitException Refusal(string reason) => new(
        $"{loss} The node cannot repair itself, because {reason}. It has changed nothing. "
        + "Start it again while the other nodes run, or restore a backup. See docs/operations/damaged-log.md.");
}
