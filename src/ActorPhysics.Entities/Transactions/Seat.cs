using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>One attempt's place in the <see cref="TransactionLane"/>. Each of its tasks is completed once, by whoever comes first.</summary>
/// <param name="hotKey">The entity for which it waits.</param>
/// <param name="keys">All that it had asked for by then, also in the attempt before.</param>
internal sealed class Seat(ByteString hotKey, ByteString[] keys, TimeLimit deadline)
{
    public ByteString HotKey => hotKey;

    public ByteString[] Keys => keys;

    public TimeLimit Deadline => deadline;

    /// <inheritdoc cref="Hold.Insists"/>
    public bool Insists { get; init; }

    /// <summary>The round on whose states the attempt goes on; null if it must go on alone.</summary>
    public TaskCompletionSource<TransactionRound?> Turn { get; } = new();

    /// <summary>Null if the attempt has ended without one, or has taken too long.</summary>
    public TaskCompletionSource<Offer?> Offer { get; } = new();

    /// <summary>Of the round's commit; null if that has certainly not taken the offer.</summary>
    public TaskCompletionSource<TransactionOutcome?> Outcome { get; } = new();

    /// <summary>Whether its body has kept the others waiting for too long, or the commit of its round was refused.</summary>
    public bool MustRunAlone { get; set; }

    /// <summary>Whether the commit of its round has timed out.</summary>
    public bool HasTimedOut { get; set; }
}
