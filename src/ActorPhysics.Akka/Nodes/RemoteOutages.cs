using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Event;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// Akka.Remote warns at every attempt to reach a system that is down, which is up to ten times a second. This lets each such warning pass once per
/// outage. One with another reason passes too. Callable from any thread.
/// </summary>
internal sealed partial class RemoteOutages : Setup
{
    private const int MaxAddresses = 1000;
    private const int MaxReasons = 16;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Outage> _outages = new(StringComparer.Ordinal);

    /// <summary>Gives each logger the same answer for an event.</summary>
    public bool IsRepeat(LogEvent logged)
    {
        if (logged is not Warning || logged.Message?.ToString() is not { } text || FailedAttempt().Match(text) is not { Success: true } attempt)
        {
            return false;
        }

        // Ports and times differ between attempts.
        string reason = string.Concat(text.TakeWhile(letter => letter != '\n').Where(letter => !char.IsAsciiDigit(letter)));
        lock (_gate)
        {
            Outage outage = OutageOf(attempt.Groups["address"].Value);
            if (logged.Timestamp < outage.LastEnd)
            {
                // Loggers lag behind.
                return true;
            }

            if (outage.FirstByReason.Count < MaxReasons)
            {
                outage.FirstByReason.TryAdd(reason, logged);
            }

            return !ReferenceEquals(outage.FirstByReason.GetValueOrDefault(reason), logged);
        }
    }

    /// <summary>The system at that address is reached again.</summary>
    /// <returns>When its outage began; null if none was logged.</returns>
    public DateTime? End(Address address, DateTime now)
    {
        lock (_gate)
        {
            if (!_outages.TryGetValue(address.ToString(), out Outage? outage) || outage.FirstByReason.Count == 0)
            {
                return null;
            }

            _outages[address.ToString()] = new Outage(now);
            return outage.FirstByReason.Values.Min(first => first.Timestamp);
        }
    }

    [GeneratedRegex(
        @"^(Tried to associate with unreachable remote address \[|Association with remote system |AssociationError \S+ -> )(?<address>\S+:\d+)",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 60_000)]
    private static partial Regex FailedAttempt();

    private Outage OutageOf(string address)
    {
        if (!_outages.TryGetValue(address, out Outage? outage))
        {
            if (_outages.Count >= MaxAddresses)
            {
                _outages.Clear();
            }

            _outages.Add(address, outage = new Outage(DateTime.MinValue));
        }

        return outage;
    }

    private sealed record Outage(DateTime LastEnd)
    {
        public Dictionary<string, LogEvent> FirstByReason { get; } = new(StringComparer.Ordinal);
    }
}
