using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.ControlPlane;

namespace ActorPhysics.Simulation.Tests.Spaces;

public sealed class ConfigBookTests
{
    [Theory]
    [InlineData(true, new ulong[] { 2 })]
    [InlineData(false, new ulong[] { 1, 2 })]
    public void A_config_command_that_was_overtaken_takes_effect_unless_it_was_given_up(bool isGivenUp, ulong[] registered)
    {
        GroupConfiguration founding = Calm.Group.Configuration();
        var book = new ConfigBook(new SimulatedGroup(founding, new Observatory(new EventQueue(), founding)));

        book.Apply(Registration(index: 1, sequence: 2, completedThrough: isGivenUp ? 1UL : 0));
        book.Apply(Registration(index: 2, sequence: 1, completedThrough: 0));

        Assert.Equal(registered, book.State.Nodes.Keys.Select(node => node.Value));
    }

    /// <summary>Registers the node whose id is the command's sequence number.</summary>
    private static CommandEntry Registration(ulong index, ulong sequence, ulong completedThrough)
    {
        var batch = new CommandBatchWriter();
        batch.Add(new CommandView
        {
            Kind = CommandKind.User,
            Session = new SessionId(7),
            Sequence = new CommandSequence(sequence),
            CompletedThrough = new CommandSequence(completedThrough),
            Payload = ConfigCodec.Encode(new RegisterNode(new NodeId(sequence), $"n{sequence}", $"n{sequence}:1", default, 1)),
        });
        return new CommandEntry(new LogPosition(new LeaderEpoch(1), new LogIndex(index)), batch.WrittenMemory, batch.Count, default);
    }
}
