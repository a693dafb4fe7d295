using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Processes;

/// <summary>One thing that a step has asked to wait for.</summary>
internal abstract record Wait(StepMethod Then);

internal sealed record ConditionWait(string Condition, StepMethod Then) : Wait(Then);

internal sealed record DelayWait(TimeSpan Delay, StepMethod Then) : Wait(Then);

internal abstract record RequestWait(StepMethod Then) : Wait(Then)
{
    public bool CancelsOnLeave { get; init; }

    public bool DropsLateAnswers { get; init; }
}

internal sealed record AnswerWait(PreparedSend Request, StepMethod Then) : RequestWait(Then);

/// <param name="Requests">Empty if they are in a durable list.</param>
internal sealed record FanOutWait(FanOutRow Row, Send[] Requests, StepMethod Then) : RequestWait(Then)
{
    public bool StopsOnFailure { get; init; }
}
