using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Receivers;

/// <summary>An effect as it arrives at whoever carries it out.</summary>
/// <param name="Source">Which cluster it comes from, where a receiver serves several; tokens and keys of one source are compared with each other only.</param>
/// <param name="Key">The idempotency key: the same in every attempt.</param>
/// <param name="Token">Under whose authority it comes; null from senders that have no fence.</param>
/// <param name="EmittedAt">When it was asked for, by the sender's log; the same in every attempt.</param>
/// <param name="Body">What is to be done. The same key with another body is refused.</param>
public sealed record IncomingEffect(string Source, string Key, FencingToken? Token, LogTime EmittedAt, ReadOnlyMemory<byte> Body)
{
    /// <summary>The sender's proof, proven again by the receiver; null when none came.</summary>
    public ExternalizationCertificate? Certificate { get; init; }
}

/// <summary>What the receiver answered when it carried an effect out; every repetition gets the same.</summary>
/// <param name="Status">In the terms of HTTP.</param>
public sealed record EffectAnswer(int Status, string ContentType, ReadOnlyMemory<byte> Body)
{
    public static EffectAnswer Done { get; } = new(200, "", default);

    /// <summary>Response headers besides the content type, such as Location. A name may occur more than once.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Headers { get; init; } = [];
}

/// <summary>How a receiver met an effect.</summary>
public enum ReceiptVerdict
{
    /// <summary>It was carried out now, and the answer is kept.</summary>
    CarriedOut = 0,

    /// <summary>It was carried out before; the answer is the first one.</summary>
    Repeated = 1,

    /// <summary>A newer authority of the same group was heard: nothing happened.</summary>
    Fenced = 2,

    /// <summary>The key was used for something else: nothing happened.</summary>
    KeyReused = 3,

    /// <summary>It is so old that its answer may have been forgotten: nothing happened, because nobody can tell whether it did before.</summary>
    TooOld = 4,

    /// <summary>Its certificate is missing or proves nothing: nothing happened.</summary>
    Unproven = 5,
}

/// <summary>What became of an effect.</summary>
/// <param name="Answer">Null unless it was carried out, now or before.</param>
/// <param name="Detail">One sentence for people; empty unless refused.</param>
public sealed record Receipt(ReceiptVerdict Verdict, EffectAnswer? Answer, string Detail);
