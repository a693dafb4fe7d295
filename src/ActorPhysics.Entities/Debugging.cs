using System.Diagnostics;

namespace ActorPhysics.Entities;

/// <summary>Keeps a breakpoint from failing a call. The time of day, leases and elections are not its concern. See docs/design/handlers.md.</summary>
internal static class Debugging
{
    /// <summary>Well below the day for which a message has its receipt.</summary>
    public static readonly TimeSpan LongestPause = TimeSpan.FromHours(12);

    /// <summary>Null leaves it to whether a debugger is attached. A test that sets it must run alone.</summary>
    public static bool? Override { get; set; } =
        bool.TryParse(Environment.GetEnvironmentVariable("ACTORPHYSICS_DEBUGGING"), out bool isOn) ? isOn : null;

    public static bool IsOn => Override ?? Debugger.IsAttached;

    /// <summary>Returns the time limit for something that begins now, and that a breakpoint can hold up.</summary>
    public static TimeSpan Extend(TimeSpan limit) => IsOn && limit > TimeSpan.Zero && limit < LongestPause ? LongestPause : limit;
}
