namespace ActorPhysics.Entities.Formats;

/// <summary>What becomes of the answer to work whose entity was erased.</summary>
internal static class ErasedAnswers
{
    /// <summary>A handler gets the item's answer, and stores nothing.</summary>
    public const uint Answered = 1;

    /// <summary>No handler gets the item's answer. One that cannot count its attempts would otherwise try again for ever.</summary>
    public const uint Unanswered = 2;
}
