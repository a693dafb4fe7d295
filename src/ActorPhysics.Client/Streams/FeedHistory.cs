using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Client.Streams;

/// <summary>What an offset knows of the history that its reader has followed. See docs/design/streams.md.</summary>
/// <param name="Founding">Null in an offset of release 0.4.0 or earlier.</param>
/// <param name="Anchors">The last entry that was read from each group's log.</param>
internal sealed record FeedHistory(FeedFounding? Founding, FeedAnchor[] Anchors)
{
    /// <summary>Begins the text.</summary>
    public const char Mark = '_';

    private const int MaxAnchors = 256;

    public static FeedHistory Unknown { get; } = new(Founding: null, Anchors: []);

    /// <summary>The leaders and connections under which it was last checked. It is not part of the text.</summary>
    public string? CheckedUnder { get; init; }

    public bool IsUnknown => Founding is null && Anchors is [];

    public static bool TryParse(ReadOnlySpan<char> text, [NotNullWhen(true)] out FeedHistory? history)
    {
        history = text.IsEmpty ? Unknown : null;
        if (text is [Mark, .. var encoded] && Base64Url.IsValid(encoded)
            && GeneratedMessages.TryParse(FeedEvidence.Parser, Base64Url.DecodeFromChars(encoded), out FeedEvidence? evidence)
            && evidence.Anchors.Count <= MaxAnchors)
        {
            history = new FeedHistory(evidence.Founding, [.. evidence.Anchors]);
        }

        return history is not null;
    }

    /// <summary>An entry vouches for the earlier ones of its group, and of its own stream or entity.</summary>
    public FeedHistory With(FeedAnchor anchor)
    {
        if (Array.Exists(Anchors, each => each.Group == anchor.Group && each.Clock > anchor.Clock))
        {
            return this;
        }

        FeedAnchor[] others = Array.FindAll(Anchors, each => each.Group != anchor.Group && each.Subject != anchor.Subject);
        return this with { Anchors = [.. others.AsSpan(others.Length < MaxAnchors ? 0 : 1), anchor] };
    }

    /// <summary>Takes the founding from a history that knows more, and the anchor of only one stream or entity.</summary>
    public FeedHistory WithAnchorIn(FeedHistory full, ByteString subject)
    {
        FeedHistory founded = this with { Founding = full.Founding };
        return Array.Find(full.Anchors, each => each.Subject == subject) is { } anchor ? founded.With(anchor) : founded;
    }

    public override string ToString() =>
        IsUnknown ? "" : Mark + Base64Url.EncodeToString(new FeedEvidence { Founding = Founding, Anchors = { Anchors } }.ToByteArray());
}
