using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Machines.Effects;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Actors.Ports;

/// <summary>One attempt to deliver an effect.</summary>
/// <param name="Attempt">Counts from 1, and restarts under each leader.</param>
/// <param name="Certificate">Proves that the effect is committed, and that the sender was leader afterwards.</param>
/// <param name="Configuration">The configuration that verifies the certificate.</param>
public sealed record EffectDelivery(OutboundEffect Effect, uint Attempt, ExternalizationCertificate Certificate, GroupConfiguration Configuration)
{
    /// <summary>
    /// The same in every attempt, under every leader. Receivers deduplicate by it. It is a hash of the
    /// <see cref="Key"/> if an entity has given its call a key of its own.
    /// </summary>
    public EffectId IdempotencyKey => OwnKey?.Id ?? Effect.Id;

    /// <summary>
    /// The idempotency key as other systems get it: the call's own, or else the text of <see cref="IdempotencyKey"/>.
    /// </summary>
    public string Key => OwnKey?.Text ?? Effect.Id.ToString();

    internal (string Text, EffectId Id)? OwnKey { get; init; }

    /// <summary>A receiver rejects the attempt if it has seen a newer token from this group.</summary>
    public FencingToken Token => Certificate.Token;

    /// <summary>The longest <see cref="DeliveryResult.Answer"/> that is of use; 0 if nobody reads it.</summary>
    [Experimental("APINTERNAL")]
    public int MaxAnswerBytes { get; init; }

    [Experimental("APINTERNAL")]
    public bool WantsAnswer() => MaxAnswerBytes != 0;

    /// <summary>What an entity has asked for; null for the effect of a state machine.</summary>
    [Experimental("APINTERNAL")]
    public TypedRequest? Request { get; init; }

    /// <summary>Whether an entity waits for the answer to a request whose type this build lacks.</summary>
    [Experimental("APINTERNAL")]
    public bool IsUnknownToBuild => MaxAnswerBytes > 0 && Request is { Type: null };

    /// <summary>Null for the effect of a state machine.</summary>
    [Experimental("APINTERNAL")]
    public IRunningCall? Call { get; init; }

    /// <summary>Shared by this process's attempts at a call whose entity waits for the answer; null for any other effect.</summary>
    [Experimental("APINTERNAL")]
    public AttemptHistory? History { get; init; }

    /// <summary>The HTTP statuses after which the effect's route wants no further attempt; null if it names none.</summary>
    [Experimental("APINTERNAL")]
    public IReadOnlySet<int>? FinalStatuses { get; init; }

    /// <summary>The span of the handler that made the call; <c>default</c> if there is none.</summary>
    internal System.Diagnostics.ActivityContext Trace { get; init; }

    /// <summary>How long this attempt may take; null leaves it to the destination's policy.</summary>
    [Experimental("APINTERNAL")]
    public TimeSpan? Timeout { get; init; }

    /// <summary>Is given the deliverer's run, off the loop, and may delay or refuse it; null for the effect of a state machine.</summary>
    internal Func<Func<Task<DeliveryResult>>, Task<DeliveryResult>>? Guard { get; init; }

    /// <summary>Whether a proxy on the way to the destination may send a request more than once.</summary>
    internal bool ProxyRetries { get; init; }

    /// <summary>Whether the end of the attempt lets another call of its key begin.</summary>
    internal bool HoldsPlace { get; init; }

    /// <summary>Whether the <see cref="History"/> has every copy of the request that the destination can have got.</summary>
    internal bool KnowsAllCopies => IsUnderFirstLeader && !ProxyRetries;

    /// <summary>Set by a caller that knows <see cref="IsUnderFirstLeader"/> better than the effect's id does.</summary>
    internal bool? KnowsAllAttempts { get; init; }

    /// <summary>Whether the effect was emitted under this very leader, so that no other process can have attempted it.</summary>
    [Experimental("APINTERNAL")]
    public bool IsUnderFirstLeader => KnowsAllAttempts
        ?? (Effect.Id.Origin.Group == Token.Group && Effect.Id.Origin.LeaderEpoch == Token.Epoch && Effect.Id.Origin.ConfigEpoch >= Token.Generation);
}

/// <summary>The request of an entity's call.</summary>
/// <param name="Name">For messages to people.</param>
/// <param name="Type">Null unless the entity handles its answer in this build.</param>
/// <param name="Stored">All of its data, also what other systems do not see.</param>
[Experimental("APINTERNAL")]
public sealed record TypedRequest(string Name, Type? Type, ReadOnlyMemory<byte> Stored);

/// <summary>An attempt at an entity's call, as its carrier sees it. Thread-safe.</summary>
[Experimental("APINTERNAL")]
public interface IRunningCall
{
    /// <summary>Fires when any deliverer should stop, because its node stops or is cut off.</summary>
    CancellationToken Aborted { get; }

    /// <summary>Null unless it was aborted.</summary>
    string? AbortReason { get; }

    /// <summary>Whether the deliverer was told that the entity has cancelled the call.</summary>
    bool WasInterrupted { get; }
}

/// <summary>Brings effects to the outside world. Used on the loop only.</summary>
[Experimental("APINTERNAL")]
public interface IEffectCarrier
{
    /// <summary>Begins an attempt.</summary>
    /// <param name="ended">Called exactly once, on the loop, never from within this call.</param>
    void Carry(EffectDelivery delivery, Action<DeliveryResult> ended);
}
