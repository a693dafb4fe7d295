using Akka.Configuration;
using Akka.Persistence.Sql.Snapshot;

namespace ActorPhysics.Akka.Persistence;

/// <summary>The snapshot store of Akka.Persistence.Sql on the table that <see cref="PluginTables"/> chooses.</summary>
internal sealed class PhysicsSnapshotStore : SqlSnapshotStore
{
    private readonly PluginStart _start;

    public PhysicsSnapshotStore(Config config)
        : this(PluginStart.Prepare(Context, config))
    {
    }

    private PhysicsSnapshotStore(PluginStart start)
        : base(start.Config) => _start = start;

    protected override void PreStart()
    {
        if (_start.Failure is null)
        {
            base.PreStart();
        }
        else
        {
            BecomeStacked(_start.AwaitRestart(Context, Stash));
        }
    }
}
