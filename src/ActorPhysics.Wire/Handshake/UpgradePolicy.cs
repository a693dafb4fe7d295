using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Wire.Handshake;

/// <summary>
/// A rolling upgrade goes from the previous release only. So no code has to serve an older node, although all data that
/// one has stored still opens.
/// </summary>
internal static class UpgradePolicy
{
    /// <summary>What a node calls itself, before its version.</summary>
    public const string Product = "actorphysics";

    /// <summary>The oldest release whose nodes may run beside this one.</summary>
    public static Version PreviousRelease { get; } = new(0, 6, 0);

    /// <summary>Why the node is refused, and what the operator must do; null if it is welcome.</summary>
    /// <param name="software">What the node's hello or status says.</param>
    public static string? FindObjection(NodeId node, string software)
    {
        bool isOlder = software.Split(' ') is [Product, var text]
            && Version.TryParse(text, out Version? release)
            && release < PreviousRelease;
        return isOlder
            ? $"{node} runs {software}, but a rolling upgrade starts only from {PreviousRelease}. Stop all nodes, then "
                + "start them with the new release, which opens their data. To avoid a stop, first upgrade all nodes "
                + $"to {PreviousRelease}. See docs/operations/upgrading.md."
            : null;
    }
}
