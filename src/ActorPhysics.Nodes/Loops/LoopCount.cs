using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Hosting.Configuration;

namespace ActorPhysics.Nodes.Loops;

/// <summary>How many loops run a node's replicas. See docs/design/group-loops.md.</summary>
internal static class LoopCount
{
    private const int MostChosen = 8;

    public static int Of(NodeOptions options, StateMachineRegistry machines) =>
        options.Node.Loops ?? Choose(Environment.ProcessorCount, machines);

    /// <summary>
    /// The loops do about half of a service's work, and several need one more thread for the network. The machines of
    /// an application may share objects that are not thread-safe.
    /// </summary>
    public static int Choose(int processors, StateMachineRegistry machines) =>
        machines.Names.All(name => machines.TryGet(name, out StateMachineDefinition? each) && each.IsBuiltIn)
            ? Math.Clamp((processors / 2) - 1, 1, MostChosen)
            : 1;
}
