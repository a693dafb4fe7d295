using System.Text;
using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Replicas.Tests.StateMachines.Handoffs;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Replicas.Tests.StateMachines.Outbox;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OutboxPressureTests : INodeCapacity
{
    private readonly ShardReplica _group =
        new(StateMachineRegistry.WithBuiltIns().Add("shop", () => new Shop()).Find("shop", keys: null, out _)!, new GroupId(1), keys: null);

    CapacityReading INodeCapacity.Reading => CapacityReading.Ample;

    public long MaxStateBytes => long.MaxValue;

    [Fact]
    public void A_destination_that_hangs_holds_back_only_the_commands_that_add_to_it()
    {
        Assert.Equal(90, Fill("charge"));
        Assert.Equal(("cards", null, null), (FullQueueOf("charge"), FullQueueOf("mail"), FullQueueOf("count")));

        Assert.Equal(9, Fill("mail"));
        Assert.Equal(("cards", "mail", null), (FullQueueOf("charge"), FullQueueOf("mail"), FullQueueOf("count")));
        Assert.Equal(CommandStatus.Applied, _group.Apply(CommandOf("count")).Status);
    }

    void INodeCapacity.ReserveDisk(long deltaBytes) => throw new NotSupportedException();

    void INodeCapacity.Released(long bytes) => throw new NotSupportedException();

    private static CommandView CommandOf(string type) => new() { Payload = Encoding.UTF8.GetBytes($$"""{"$type":"{{type}}"}""") };

    private string? FullQueueOf(string type) => _group.State.Queues.FullQueueOf(CommandOf(type), this);

    /// <summary>Returns how many commands a leader would have logged.</summary>
    private int Fill(string type)
    {
        int logged = 0;
        for (; FullQueueOf(type) is null; logged++)
        {
            Assert.Equal(CommandStatus.Applied, _group.Apply(CommandOf(type)).Status);
        }

        return logged;
    }

    [JsonDerivedType(typeof(Charge), "charge")]
    [JsonDerivedType(typeof(Mail), "mail")]
    [JsonDerivedType(typeof(Count), "count")]
    public abstract record Order;

    public sealed record Charge : Order;

    public sealed record Mail : Order;

    public sealed record Count : Order;

    /// <summary>A command that emits takes a hundredth of the outbox.</summary>
    private sealed class Shop : StateMachine<Order, int>
    {
        private int _orders;

        public override int Apply(in ApplyContext context, Order command)
        {
            for (int i = 0; command is not Count && i < OutboxState.MostPending / 100; i++)
            {
                context.Emit(command is Charge ? "cards" : "mail", "", "{}"u8);
            }

            return ++_orders;
        }

        public override IStateCapture Capture() => StateCapture.Json(_orders);

        public override void Restore(Stream snapshot) => _orders = StateCapture.ReadJson<int>(snapshot);
    }
}
