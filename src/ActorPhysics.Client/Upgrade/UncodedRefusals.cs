using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Upgrade;

/// <summary>
/// Nodes of release 0.6.0 send no <see cref="RefusalCode"/>, so this knows their words for the refusals that a client
/// acts on. Delete it once no rolling upgrade starts from that release.
/// </summary>
internal static class UncodedRefusals
{
    public static RefusalCode CodeOf(ReadOnlySpan<byte> detail) =>
        detail.SequenceEqual("This holder has too few rights."u8) ? RefusalCode.TooFewRights
        : detail.SequenceEqual("The grant is for an earlier run of this holder."u8) ? RefusalCode.GrantOfEarlierRun
        : detail.StartsWith("storage = disk is not possible"u8) ? RefusalCode.NoDiskStorage
        : detail.StartsWith("An import has put it back, so transactions wait"u8) ? RefusalCode.AwaitsImport
        : RefusalCode.None;
}
