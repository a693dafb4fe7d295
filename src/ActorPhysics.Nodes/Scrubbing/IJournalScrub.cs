namespace ActorPhysics.Nodes.Scrubbing;

/// <summary>Removes from a journal's files the records that were deleted before it began.</summary>
internal interface IJournalScrub
{
    /// <summary>Has the work go on, without blocking. Returns what it waits for, or null once it is done.</summary>
    string? Advance();
}
