using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Protocol.Assignments;

/// <summary>Send the command to the config group, or without one read the assignment. Then step <see cref="ConfigGroupAnswered"/>, exactly once.</summary>
internal sealed class AskConfigGroup(GroupId group, GroupIncarnation incarnation, ConfigCommand? command = null) : LineEffect
{
    public GroupId Group { get; } = group;

    public GroupIncarnation Incarnation { get; } = incarnation;

    public ConfigCommand? Command { get; } = command;
}

/// <summary>The end of an <see cref="AskConfigGroup"/>.</summary>
internal sealed class ConfigGroupAnswered(MonotonicTime now, AskConfigGroup request, Assignment? assignment) : LineInput(now)
{
    public AskConfigGroup Request { get; } = request;

    /// <summary>The assignment after the request. Null if no answer came: a command may still take effect.</summary>
    public Assignment? Assignment { get; } = assignment;
}
