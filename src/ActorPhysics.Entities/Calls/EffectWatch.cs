using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Calls;

/// <summary>Learns whether any call or transaction of an asynchronous flow, such as an HTTP request, may have changed something.</summary>
internal sealed class EffectWatch
{
    // In the field for the failure, which a reply that is done does not otherwise use.
    private const uint OnlyRead = 1;

    private static readonly AsyncLocal<EffectWatch?> Current = new();

    public bool MayHaveTakenEffect { get; private set; }

    /// <summary>Watches until the calling async method returns.</summary>
    public static EffectWatch Begin() => Current.Value = new EffectWatch();

    /// <summary>Under a key even the reply to a read is recorded, so it has to say what it was.</summary>
    public static void MarkIfOnlyRead(Outcome outcome)
    {
        if (outcome is { Reply.Kind: ReplyKind.Done, Origin.Fingerprint.IsEmpty: false } && !outcome.HasEffect())
        {
            outcome.Reply.Failure = OnlyRead;
        }
    }

    /// <summary>Whether the call of a stored reply has changed something.</summary>
    public static bool HasEffect(CallReply stored) => stored is { Kind: ReplyKind.Done, Failure: not OnlyRead };

    public static void Note(CallReply reply) => Note(reply.IsRecorded && HasEffect(reply));

    public static void Note(bool mayHaveTakenEffect)
    {
        if (mayHaveTakenEffect && Current.Value is { } watch)
        {
            watch.MayHaveTakenEffect = true;
        }
    }
}
