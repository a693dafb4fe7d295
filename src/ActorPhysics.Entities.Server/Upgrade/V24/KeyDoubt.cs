namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>Why repeated work may have had another id the first time. The values are stored, as marks in a <see cref="HeadStart"/>.</summary>
[Flags]
internal enum KeyDoubt : ulong
{
    None = 0,

    /// <summary>Release 0.5.0 derives the id from something that no backup holds, or in another way than its successors.</summary>
    Release = 1UL << 61,

    /// <summary>
    /// Only their order tells different requests of one handler apart, or the request may have had another place in a process, or another period.
    /// </summary>
    Order = 1UL << 62,
}
