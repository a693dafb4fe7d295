using ActorPhysics.Simulation.Processes;

namespace ActorPhysics.Simulation.Spaces.Control;

/// <summary>A fault of a node that goes on sending heartbeats. The node must give its leaders up by itself.</summary>
internal sealed class Sickness(SpaceRun run, SimulatedNode node, OutageKind kind)
{
    private const int PausesPerRun = 3;

    private bool _isOver;

    public static OutageKind[] Kinds => [OutageKind.HungDisk, OutageKind.HungReads, OutageKind.ThrottledNode];

    /// <summary>A group that the node should have left to the others, or null. Reads that nobody makes cannot be seen to hang.</summary>
    public SimulatedGroup? StillLed => kind == OutageKind.HungReads
        ? null
        : run.Living.FirstOrDefault(group => run.LeaderOf(group.Founding.Group)?.Node == node);

    public void Begin()
    {
        if (kind == OutageKind.ThrottledNode)
        {
            Throttle();
            return;
        }

        node.Condition.Reads.Hang();
        if (kind == OutageKind.HungDisk)
        {
            node.Condition.Writes.Hang();
        }
    }

    public void End()
    {
        _isOver = true;
        node.Condition.Mend();
    }

    public override string ToString() => $"{node.Node} is sick ({kind})";

    /// <summary>Each pause is too short for an election.</summary>
    private void Throttle()
    {
        if (!_isOver)
        {
            TimeSpan running = run.Plan.World.Options.HeartbeatInterval / 2;
            node.Pause(running * PausesPerRun);
            run.After(running * (PausesPerRun + 1), Throttle);
        }
    }
}
