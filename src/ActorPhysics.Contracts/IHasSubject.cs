namespace ActorPhysics.Entities;

/// <summary>
/// A request or message that says what it is about. Its idempotency key then follows from that, and not from its place among those that one handler
/// sends. See docs/guide/entities-rewinds.md.
/// </summary>
public interface IHasSubject
{
    /// <summary>Such as an invoice's id. It has up to 512 bytes, and is the same whenever a handler asks for this work.</summary>
    string Subject { get; }
}
