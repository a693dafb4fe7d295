using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Hosting.Configuration;

namespace ActorPhysics.Cli.Bench;

/// <summary>A small typed machine. The nodes of this program know it, so that it can be measured beside <c>kv</c>.</summary>
internal sealed class Counter : StateMachine<Increment, long, Total, long>
{
    private const string Name = "counter";

    private long _total;

    /// <summary>Registers it if the settings name it. Other nodes start without loading the serializer.</summary>
    [DynamicDependency(DynamicallyAccessedMemberTypes.All, typeof(Increment))]
    [DynamicDependency(DynamicallyAccessedMemberTypes.All, typeof(Total))]
    public static StateMachineRegistry AddTo(StateMachineRegistry machines, NodeOptions options) => options.Groups.Any(group => group.Machine == Name)
        ? machines.Add(Name, () => new Counter(), CounterJson.Default).WithSnapshotVerification(Name)
        : machines;

    public override long Apply(in ApplyContext context, Increment command) => _total += command.By;

    public override long Query(Total query) => _total;

    public override IStateCapture Capture() => StateCapture.Json(_total);

    public override void Restore(Stream snapshot) => _total = StateCapture.ReadJson<long>(snapshot);
}

internal sealed record Increment(long By);

internal sealed record Total;

[JsonSerializable(typeof(Increment))]
[JsonSerializable(typeof(Total))]
internal sealed partial class CounterJson : JsonSerializerContext;
