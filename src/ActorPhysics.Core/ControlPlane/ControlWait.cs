namespace ActorPhysics.Core.ControlPlane;

/// <summary>What the id of a <see cref="ControlWait"/> names. The numbers are on the wire.</summary>
internal enum WaitSubject
{
    /// <summary>A node that joins, is drained, or whose replicas need repair.</summary>
    Node = 0,

    /// <summary>A group with a move under way.</summary>
    Group = 1,
    Handoff = 2,

    /// <summary>A space whose groups lack members.</summary>
    Space = 3,
}

/// <summary>An unfinished change, and what it waits for, in words.</summary>
internal sealed record ControlWait(WaitSubject Subject, ulong Id, string Change, string Reason)
{
    public override string ToString() => $"{Change} waits: {Reason}";
}
