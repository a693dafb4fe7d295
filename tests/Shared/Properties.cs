using System.Globalization;
using FsCheck;

namespace ActorPhysics.Testing;

/// <summary>Makes property tests draw the same cases in every run. <c>ACTORPHYSICS_SEED</c> chooses others, as it does for a simulation test.</summary>
internal static class Properties
{
    // The step of FsCheck's generator, SplitMix64. It must be odd.
    private const ulong Gamma = 0x9E37_79B9_7F4A_7C15;

    public static Config Seeded { get; } = Config.QuickThrowOnFailure.WithReplay(
        Environment.GetEnvironmentVariable("ACTORPHYSICS_SEED") is { Length: > 0 } seed ? ulong.Parse(seed, CultureInfo.InvariantCulture) : 1, Gamma);
}
