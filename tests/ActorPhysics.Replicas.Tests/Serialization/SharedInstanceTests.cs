using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Replicas.Tests.Serialization;

public sealed class SharedInstanceTests
{
    private static readonly List<int> StaticItems = [];
    private static readonly ImmutableSortedDictionary<string, int> Limits = ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal).Add("a", 1);

    [Fact]
    public void Verification_leaves_shared_state_alone()
    {
        var only = new Appender([]);
        Assert.Contains("the variable only", ApplyAroundSnapshot(() => only), StringComparison.Ordinal);
        Assert.Equal([1, 2], only.Items);

        List<int> store = [];
        ApplyAroundSnapshot(() => new Appender(store));
        Assert.Equal([1, 2], store);

        Assert.Contains(nameof(StaticItems), ApplyAroundSnapshot(() => new Publisher()), StringComparison.Ordinal);
        Assert.Empty(StaticItems);
    }

    [Fact]
    public void A_factory_that_remembers_its_instance_is_called_once()
    {
        Appender? last = null;
        ApplyAroundSnapshot(() => last = new Appender([]));
        Assert.Equal([1, 2], last!.Items);

        int calls = 0;
        ApplyAroundSnapshot(() => new Appender([calls++]));
        Assert.Equal(1, calls);
    }

    [Fact]
    public void A_snapshot_with_a_timestamp_is_stored() => Assert.Contains("UtcNow", ApplyAroundSnapshot(() => new Stamper()), StringComparison.Ordinal);

    [Fact]
    public void Shared_constants_do_not_turn_verification_off()
    {
        var settings = new Holder<string>("a");
        Assert.Throws<UnrestorableStateException>(() => ApplyAroundSnapshot(() => new Appender([Limits[settings.Content]])));
    }

    [Fact]
    public void The_json_of_a_shared_instance_is_still_verified()
    {
        var pet = new Fixed<Animal>(new Dog("rex", 1));
        Assert.Contains("holds a Dog", Assert.Throws<UnrestorableStateException>(() => ApplyAroundSnapshot(() => pet)).Message, StringComparison.Ordinal);
        var stack = new Fixed<Stack<int>>(new([1, 2]));
        Assert.Contains("Capture a list", Assert.Throws<UnrestorableStateException>(() => ApplyAroundSnapshot(() => stack)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_program_that_casts_to_json_element_only_gets_a_warning() =>
        Assert.Contains("arrives as a JsonElement", ApplyAroundSnapshot(() => new Appender([])), StringComparison.Ordinal);

    /// <summary>Applies 1, captures, applies 2 and verifies the capture. Returns the warning at start.</summary>
    private static string? ApplyAroundSnapshot(Func<Appender> create)
    {
        StateMachineDefinition definition = new StateMachineRegistry().Add("m", create).Find("m", null, out _)!;
        string? warning = definition.CheckAtStart(hasData: false);
        var live = new ReplicatedState(definition, new GroupId(1), SessionLimits.Default);
        live.Machine.Apply(default, "1"u8, new ArrayBufferWriter<byte>());
        using ReplicatedStateCapture capture = live.Capture(default);
        Action verify = capture.PrepareVerification();
        live.Machine.Apply(default, "2"u8, new ArrayBufferWriter<byte>());
        verify();
        return warning;
    }

    private class Appender(List<int> items) : StateMachine<object, int>
    {
        public List<int> Items => items;

        public override int Apply(in ApplyContext context, object command)
        {
            items.Add(((JsonElement)command).GetInt32());
            return items.Count;
        }

        public override IStateCapture Capture() => StateCapture.JsonNow(items);

        public override void Restore(Stream snapshot) => items.AddRange(StateCapture.ReadJson<List<int>>(snapshot));
    }

    private sealed class Publisher() : Appender([])
    {
        public override void Restore(Stream snapshot)
        {
            base.Restore(snapshot);
            StaticItems.AddRange(Items);
        }
    }

    private sealed class Stamper() : Appender([])
    {
        public override IStateCapture Capture() => StateCapture.JsonNow((DateTime.UtcNow, Items));

        public override void Restore(Stream snapshot) => Items.AddRange(StateCapture.ReadJson<(DateTime, List<int>)>(snapshot).Item2);
    }

    private sealed class Fixed<T>(T state) : Appender([])
    {
        public override IStateCapture Capture() => StateCapture.JsonNow(state);
    }
}
