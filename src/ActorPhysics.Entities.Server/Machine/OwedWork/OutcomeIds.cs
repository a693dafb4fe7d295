using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>Gives ids to the timers, messages and calls of one outcome.</summary>
/// <param name="cause">The timer's firing or the message that was handled. Null for a client's call, whose consequences are named by their
/// entry.</param>
internal sealed class OutcomeIds(ApplyContext context, ByteString? cause, ulong headStartMs = 0, TimeRange? firstRun = null)
{
    private Dictionary<(ByteString Cause, string Label), int>? _places;

    /// <summary>The <see cref="HeadStart"/> of the cause.</summary>
    public ulong HeadStartMs => headStartMs;

    /// <summary>Of the cause: see <see cref="FirstRuns"/>.</summary>
    public TimeRange? FirstRun => firstRun;

    public ByteString? Cause => cause;

    public bool IsOfClient => cause is null;

    /// <summary>If the cause is a timer's firing: the <see cref="SkippedPeriods"/> that it leaves to a timer of the same name.</summary>
    public TimeRange? Skipped { get; init; }

    /// <summary>Null unless the outcome is the work of a step.</summary>
    public StepRequestLog? StepRequests { get; init; }

    /// <summary>Places are counted for each label, so a build that adds a call of another type leaves the keys of the others as they were.</summary>
    /// <param name="label">The target and the type.</param>
    /// <param name="ownCause">Empty unless the item names another cause than that of the outcome.</param>
    public ByteString Next(string label, ByteString ownCause)
    {
        if ((ownCause.IsEmpty ? cause : ownCause) is not { } source)
        {
            return EffectIds.Encode(context.Effects?.NextId?.Invoke(context) ?? default);
        }

        _places ??= [];
        int place = _places.GetValueOrDefault((source, label));
        _places[(source, label)] = place + 1;
        return EffectIds.Derive(source, label, place);
    }
}
