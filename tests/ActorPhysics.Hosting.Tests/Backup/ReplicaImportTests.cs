using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Nodes.Storage.Journal;
using ActorPhysics.Nodes.Storage.Snapshots;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Hosting.Tests.Backup;

public sealed class ReplicaImportTests
{
    [Fact]
    public void An_import_that_a_crash_tore_is_done_again_and_a_complete_one_is_not()
    {
        NodeOptions options = NodeOptions.Default();
        GroupConfiguration founding = GroupPlan.FoundingOf(options, options.Groups[0]);
        var settings = new ReplicaSettings(new ReplicaId(1), KvMachine.Definition, SessionLimits.Default, GroupPlan.LineOptionsOf(options), IntakeBounds.Default, 2);
        var state = new ReplicatedState(settings.Machine, founding.Group, settings.Sessions);
        state.PassEntry(new Coordinate(founding.Group, founding.Epoch, new LeaderEpoch(4), new LogIndex(1)));
        using var backup = new MemoryStream();
        using ReplicatedStateCapture capture = state.Capture(default);
        capture.WriteTo(backup);
        backup.Position = 0;
        using var journal = new MemoryJournal();
        var snapshots = new MemorySnapshotStore();
        var stream = new JournalStreamId(founding.Group, settings.Self);
        ReplicaRebirth.Append(journal, stream, journal.Replay(stream).Next, new EpochPromised(new LeaderEpoch(4), ReplicaId.None, default));

        Assert.True(ReplicaImport.IsDue(journal, stream, out JournalEnd replay));
        new ReplicaImport(settings, founding, new ConfigEpoch(5000), [options.Node.Id]).Write(backup, default, replay, journal, snapshots);

        Assert.False(ReplicaImport.IsDue(journal, stream, out _));
        RecoveredState recovered = ReplicaRecovery.Recover(settings, founding, journal, snapshots, ranBefore: false);
        Assert.Equal((state.Applied, 5000UL), (recovered.State.Applied, recovered.Replica.Configuration.Epoch.Value));
    }
}
