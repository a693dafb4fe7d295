using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Benchmarks.Replicas;

/// <summary>
/// Three shipped replicas in one thread. Messages and journal records are encoded and decoded as between nodes; sockets and disk are arrays. So what a batch
/// of commands costs here is what the code costs, without the system's share.
/// </summary>
internal sealed class Trio
{
    private readonly TrioReplica[] _replicas;

    public Trio()
    {
        GroupConfiguration configuration = Founding.GroupOf(3);
        _replicas = [.. configuration.Members.Select(member => new TrioReplica(this, configuration, member.Replica))];
        foreach (TrioReplica replica in _replicas)
        {
            replica.Engine.Step(new Started(Now, Now));
        }

        Settle();
        Now += TimeSpan.FromSeconds(1);
        Leader.Engine.Step(new TimerFired(Now, LineTimer.Election));
        Settle();
        if (Leader.Engine.Role != LineRole.Leader)
        {
            throw new InvalidOperationException($"the first replica is {Leader.Engine.Role}");
        }
    }

    public MonotonicTime Now { get; private set; }

    public TrioReplica Leader => _replicas[0];

    public TrioReplica On(NodeId node) => _replicas[(int)node.Value - 1];

    /// <summary>Takes commands through the group until each is answered.</summary>
    public void Write(byte[][] commands)
    {
        int answered = Leader.Answered;
        for (int i = 0; i < commands.Length; i++)
        {
            if (!Leader.Engine.TryOfferCommand(new RequestToken(1, (ulong)i), commands[i]))
            {
                throw new InvalidOperationException("the leader refused a command");
            }
        }

        Settle();
        if (Leader.Answered != answered + commands.Length)
        {
            throw new InvalidOperationException($"{Leader.Answered - answered} of {commands.Length} commands were answered");
        }
    }

    /// <summary>Reads through the leader, which asks the quorum once for all of them.</summary>
    public void Read(byte[] query, int count)
    {
        int served = Leader.Served;
        for (int i = 0; i < count; i++)
        {
            Leader.Engine.TryOfferRead(new RequestToken(1, (ulong)i), query, LineReadLevel.Strong, ConsistencyLevel.StrongRead);
        }

        Settle();
        if (Leader.Served != served + count)
        {
            throw new InvalidOperationException($"{Leader.Served - served} of {count} reads were served");
        }
    }

    private void Settle()
    {
        bool worked = true;
        while (worked)
        {
            worked = false;
            foreach (TrioReplica replica in _replicas)
            {
                worked |= replica.Turn();
            }
        }
    }
}
