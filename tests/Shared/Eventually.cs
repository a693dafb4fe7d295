using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace ActorPhysics.Testing;

/// <summary>Polls a condition until it holds. The pauses grow with the wait and the time of a poll, to leave the nodes the CPU.</summary>
internal static class Eventually
{
    private const double ShortestPauseMilliseconds = 10;
    private const double LongestPauseMilliseconds = 1000;

    // A test waits this much longer than it must.
    private const double ShareOfWait = 0.05;

    /// <summary>Far longer than anything takes that must happen, also on a busy machine.</summary>
    public static TimeSpan Patience => TimeSpan.FromMinutes(2);

    /// <param name="complaint">Describes the state, if the condition never holds.</param>
    public static async Task HoldsAsync(
        Func<Task<bool>> condition, Func<string>? complaint = null, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        var waited = Stopwatch.StartNew();
        for (var poll = Stopwatch.StartNew(); !await condition(); poll.Restart())
        {
            if (waited.Elapsed > Patience)
            {
                Assert.Fail($"This never came true: {text}\n{complaint?.Invoke()}");
            }

            double pause = Math.Max(poll.ElapsedMilliseconds, waited.ElapsedMilliseconds * ShareOfWait);
            await Task.Delay((int)Math.Clamp(pause, ShortestPauseMilliseconds, LongestPauseMilliseconds), CancellationToken.None);
        }
    }
}
