using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities.Processes;

/// <summary>One thing that a step has asked to wait for.</summary>
internal abstract record Wait(StepMethod Then);

internal sealed record ConditionWait(string Condition, StepMethod Then) : Wait(Then);

internal sealed record DelayWait(TimeSpan Delay, StepMethod Then) : Wait(Then);

internal sealed record AnswerWait(PreparedSend Request, StepMethod Then) : Wait(Then);
