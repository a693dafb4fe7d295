using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>What a handler was given, as the cause of the ids of its work. <c>default</c> is that of a unit test, whose work has no ids.</summary>
/// <param name="HasIds">False in a unit test.</param>
/// <param name="Origin">Null in a transaction.</param>
/// <param name="Firing">The id of the firing, if the origin is a timer.</param>
internal readonly record struct WorkSource(bool HasIds, Origin? Origin = null, ByteString? Firing = null, ulong HeadStartOfFiring = 0)
{
    public ulong DueOfFiring { get; init; }

    public TimeRange? FirstRunOfFiring { get; init; }

    public RestoreHistory Restores { get; init; }

    public ulong NowMs { get; init; }

    /// <summary>Whether it may have had another id the first time.</summary>
    public bool IsInDoubt => HeadStart.DoubtOf(HeadStartMs) != KeyDoubt.None;

    /// <summary>Whether the work may have been done before a restore or put-back.</summary>
    public bool MayRepeat => HeadStartMs > 0;

    /// <summary>The earliest time at which the entity may have done the work before its restore or put-back; null if it cannot have.</summary>
    public ulong? FirstTime
    {
        get
        {
            ulong lengthMs = HeadStart.LengthOf(HeadStartMs);
            if (lengthMs == 0 || (HeadStart.IsOfPutBack(HeadStartMs) && !Restores.WasPutBack))
            {
                return null;
            }

            ulong end = HeadStart.IsOfPutBack(HeadStartMs) || Restores.RestoredAt == 0 ? NowMs : Restores.RestoredAt;
            TimeRange? firstRun = Origin is { TimerToken: not 0 } ? FirstRunOfFiring : Origin?.FirstRun;
            return firstRun?.From ?? (end - Math.Min(end, lengthMs));
        }
    }

    /// <inheritdoc cref="HeadStart.IsLegacy"/>
    public bool RepeatsLegacy => HeadStart.IsLegacy(HeadStartMs) || Restores.MayPrecedeUpgrade(HeadStartMs, NowMs);

    /// <summary>The effect id of the timer's firing or the message; null for a client's request.</summary>
    public ByteString? Id => Origin switch
    {
        { TimerToken: not 0 } => Firing,
        { Caller: 0 } => EffectIds.OfReceipt(Origin.Receipt),
        _ => null,
    };

    private ulong HeadStartMs => Origin is { TimerToken: not 0 } ? HeadStartOfFiring : Origin?.HeadStartMs ?? 0;
}
