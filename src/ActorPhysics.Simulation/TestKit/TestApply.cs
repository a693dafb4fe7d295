using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Simulation.TestKit;

/// <summary>
/// For unit tests that call a machine's <c>Apply</c> themselves:
/// <code>
/// ApplyContext context = TestApply.Context(machineVersion: 2);
/// bank.Apply(context, new Payout("anna", 500));
/// Assert.Single(context.Emitted("payments"));
/// </code>
/// </summary>
public static class TestApply
{
    /// <summary>Makes a context that collects the effects of the commands that it is given to.</summary>
    /// <param name="time">The entry's time; the start of 2025 in UTC by default.</param>
    /// <param name="machineVersion">The version in force.</param>
    /// <param name="index">The entry's index, for a machine that derives ids from its coordinate.</param>
    /// <exception cref="ArgumentOutOfRangeException">The time is before 1970, or the version or the index is below 1.</exception>
    public static ApplyContext Context(DateTimeOffset? time = null, int machineVersion = 1, ulong index = 1)
    {
        DateTimeOffset at = time ?? new DateTimeOffset(2025, 1, 1, 0, 0, 0, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(at, DateTimeOffset.UnixEpoch, nameof(time));
        ArgumentOutOfRangeException.ThrowIfLessThan(machineVersion, 1);
        ArgumentOutOfRangeException.ThrowIfZero(index);
        var coordinate = new Coordinate(new GroupId(1), ConfigEpoch.Founding, new LeaderEpoch(1), new LogIndex(index));
        return new ApplyContext(coordinate, EntryOrdinal.First, new LogTime((ulong)at.ToUnixTimeMilliseconds())) { MachineVersion = machineVersion, Effects = new EffectBuffer() };
    }

    /// <summary>The effects that were emitted through this context so far, in order.</summary>
    /// <param name="context">From <see cref="Context"/>.</param>
    /// <param name="destinations">All destinations that the application registers. Without any, every destination is accepted.</param>
    /// <exception cref="InvalidOperationException">An effect has another destination, or the context collects no effects.</exception>
    public static IReadOnlyList<EmittedEffect> Emitted(this ApplyContext context, params string[] destinations)
    {
        ArgumentNullException.ThrowIfNull(destinations);
        EmittedEffect[] effects = [.. context.Effects?.Emitted ?? throw new InvalidOperationException("This context drops effects. Make it with TestApply.Context().")];
        return destinations.Length > 0 && UnknownDestination(effects, destinations) is { } unknown ? throw new InvalidOperationException($"The machine emitted {unknown}") : effects;
    }

    internal static string? UnknownDestination(IEnumerable<EmittedEffect> effects, IReadOnlyCollection<string> destinations) =>
        effects.Select(effect => effect.Destination).Except(destinations, StringComparer.Ordinal).FirstOrDefault() is { } unknown
            ? $"an effect to '{unknown}', which nobody would deliver. The destinations are: {string.Join(", ", destinations.DefaultIfEmpty("none"))}. Correct the name, or register a deliverer."
            : null;
}
