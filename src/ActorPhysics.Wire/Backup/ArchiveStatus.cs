using ActorPhysics.Core.Time;

namespace ActorPhysics.Wire.Backup;

/// <summary>How far continuous backup has come.</summary>
/// <param name="Restorable">The latest time whose state can be restored; <c>default</c> if none is known.</param>
/// <param name="Trouble">Why the last attempt failed; empty if it did not.</param>
/// <param name="NeedsAttention">Whether the trouble is more than an election or a restart brings.</param>
internal sealed record ArchiveStatus(LogTime Restorable, string Trouble, bool NeedsAttention, ArchiveGap? LastGap)
{
    public static ArchiveStatus Unknown { get; } = new(default, "", NeedsAttention: false, LastGap: null);

    /// <summary><c>default</c> if none is known.</summary>
    public LogTime OldestBase { get; init; }

    public bool IsEncrypted { get; init; }

    public static ArchiveStatus? FromMessage(Protos.ArchiveStatus? status) => status is null ? null : new(
        new LogTime(status.RestorableMs), status.Trouble, status.NeedsAttention, status.LastGap is { } gap ? ArchiveGap.FromMessage(gap) : null)
    {
        OldestBase = new LogTime(status.OldestBaseMs),
        IsEncrypted = status.IsEncrypted,
    };

    public Protos.ArchiveStatus ToMessage() => new()
    {
        RestorableMs = Restorable.UnixMilliseconds,
        Trouble = Trouble,
        NeedsAttention = NeedsAttention,
        LastGap = LastGap?.ToMessage(),
        OldestBaseMs = OldestBase.UnixMilliseconds,
        IsEncrypted = IsEncrypted,
    };
}

/// <summary>The time between two restore points, when that is long or the later one needed a new base.</summary>
/// <param name="Until"><c>default</c> while it lasts.</param>
internal sealed record ArchiveGap(LogTime From, LogTime Until, string Reason)
{
    /// <summary>A part of the reason. Stored points and the nodes of release 0.4.0 have these words too.</summary>
    public const string TrimmedLog = "has trimmed entries that the archive lacks";

    public bool IsOpen => Until == default;

    public bool IsOfTrimmedLog => Reason.Contains(TrimmedLog, StringComparison.Ordinal);

    /// <summary>Whether the archiver's clock was set back, so that the time was passed twice.</summary>
    public bool Repeats(LogTime time) => !IsOpen && Until <= time && time <= From;

    public static ArchiveGap FromMessage(Protos.ArchiveGap gap) => new(new LogTime(gap.FromMs), new LogTime(gap.UntilMs), gap.Reason);

    public Protos.ArchiveGap ToMessage() => new() { FromMs = From.UnixMilliseconds, UntilMs = Until.UnixMilliseconds, Reason = Reason };

    public override string ToString() => IsOpen
        ? $"no restore point after {ArchiveTime.Text(From)} until a new base is complete: {Reason}"
        : $"no restore point between {ArchiveTime.Text(From)} and {ArchiveTime.Text(Until)}: {Reason}";
}
