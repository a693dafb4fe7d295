using System.Reflection;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Inspection;

/// <summary>A state machine that stands for an object of the user's.</summary>
public interface IWrapper
{
    object Instance => this;

    static object InstanceOf(object machine) => (machine as IWrapper)?.Instance ?? machine;
}

/// <summary>A store that counts its changes, so that nothing has to look inside it.</summary>
public interface IRevised
{
    long Revision { get; }
}

/// <summary>Recognizes the engine's types in users' code. They lie in a higher layer, and their names are released.</summary>
internal static class EngineTypes
{
    public static bool IsOfEngine(Assembly assembly) =>
        assembly.GetName().Name
            is "ActorPhysics.Machines" or "ActorPhysics.Nodes" or "ActorPhysics.Wire" or "ActorPhysics.Serialization";

    public static bool Is(Type? type, string name) => type is { Namespace: "ActorPhysics.Actors.StateMachines" } && type.Name == name;

    /// <summary>The interface of machines that work on bytes, if the type implements it.</summary>
    public static Type? RawMachineOf(Type type) => Array.Find(type.GetInterfaces(), each => Is(each, "IReplicatedStateMachine"));

    /// <summary>The type that declares a machine's Apply, Query, Capture and Restore.</summary>
    public static Type ContractOf(Type machine) =>
        TypeShape.Lineage(machine).FirstOrDefault(each => Is(each, "StateMachine`4")) ?? RawMachineOf(machine)!;

    public static bool IsCapture(Type type) => type.GetInterfaces().Any(each => Is(each, "IStateCapture"));

    public static bool IsMarkedNotState(MemberInfo member) => NotState is not null && member.IsDefined(NotState);

    private static Type? NotState { get; } = Type.GetType("ActorPhysics.Actors.StateMachines.NotStateAttribute, ActorPhysics.Machines");
}
