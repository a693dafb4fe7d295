using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Past;

/// <summary>
/// What a state machine was at the <see cref="ReadMoments"/> of the last seconds, as cheap copies of it. It is one replica's own and no part of the replicated state: it
/// begins when somebody asks for the first time, ends when nobody has asked for a while, and is lost with the process.
/// </summary>
internal sealed class RecentPast(StateMachineDefinition definition, IReplicatedStateMachine machine)
{
    /// <summary>How long a moment is kept, in log time.</summary>
    public const ulong KeptMs = 10_000;

    /// <summary>How long the past is kept for nobody, in log time.</summary>
    public const ulong UnaskedMs = 60_000;

    /// <summary>How long a moment is kept at most while somebody goes on reading it.</summary>
    public const ulong LongestUseMs = 15 * 60_000;

    /// <summary>How many moments are kept for their readers alone.</summary>
    private const int MaxInUse = 256;

    // In the order of their times.
    private readonly List<Stretch> _stretches = [];
    // Since the log's time last moved.
    private readonly HashSet<LogTime> _read = [];
    private bool _wasAsked;
    private bool _isKept;
    private LogTime _since;
    private LogTime _asked;

    /// <summary>The machine as it was from one time to just before another, while no command took effect; with the transactions that committed by then and were finished later.</summary>
    private sealed record Stretch(LogTime From, LogTime Until, IReplicatedStateMachine Machine)
    {
        public LogTime LastRead { get; set; }
    }

    /// <summary>
    /// The earliest time that can be asked about, once somebody has asked. One in use may be earlier.
    /// </summary>
    public LogTime Since => _since;

    /// <summary>Log time is about to move on, and the machine to change: as it is now it was for all the time in between.</summary>
    public void Move(LogTime from, LogTime to)
    {
        if (!_isKept || to <= from)
        {
            return;
        }

        // The log's time stands still between two entries, so a read counts as of the entry after it.
        _asked = _wasAsked ? to : _asked;
        _wasAsked = false;
        foreach (LogTime moment in _read)
        {
            Find(moment)?.LastRead = to;
        }

        _read.Clear();
        if (to.MillisecondsSince(_asked) > UnaskedMs)
        {
            Forget();
            return;
        }

        if (from == default)
        {
            // The past begins with the log's first entry.
            _since = to;
        }
        else if (ReadMoments.AtOrAfter(from) < to)
        {
            if (MachineCopies.TryFork(definition, machine) is not { } copy)
            {
                // The next read tries again and reports the failure.
                Forget();
                return;
            }

            _stretches.Add(new Stretch(from, to, copy));
        }

        int past = _stretches.FindIndex(stretch => to.MillisecondsSince(stretch.Until) <= KeptMs);
        if (past > 0)
        {
            _since = LogTime.Max(_since, _stretches[past - 1].Until);
            int inUse = 0;
            for (int i = past - 1; i >= 0; i--)
            {
                if (!IsInUse(_stretches[i], to) || ++inUse > MaxInUse)
                {
                    _stretches.RemoveAt(i);
                }
            }
        }
    }

    /// <summary>A transaction commits at a time that the log has passed already: whatever was after that time has its commands as well.</summary>
    public void Amend(LogTime committed, Action<IReplicatedStateMachine> commands)
    {
        try
        {
            AmendCopies(committed, commands);
        }
        catch (Exception fault) when (fault is not InvariantViolationException)
        {
            Forget();
        }
    }

    /// <summary>Keeps nothing until somebody asks again.</summary>
    public void Forget()
    {
        _isKept = false;
        _stretches.Clear();
        _read.Clear();
    }

    private void AmendCopies(LogTime committed, Action<IReplicatedStateMachine> commands)
    {
        for (int i = _stretches.Count - 1; i >= 0 && _stretches[i].Until > committed; i--)
        {
            Stretch stretch = _stretches[i];
            if (stretch.From < committed)
            {
                var later =
                    stretch with { From = committed, Machine = MachineCopies.Fork(definition, stretch.Machine)! };
                _stretches[i] = stretch with { Until = committed };
                _stretches.Insert(i + 1, later);
                commands(later.Machine);
                return;
            }

            commands(stretch.Machine);
        }
    }

    /// <summary>Keys came or went with their own past, which is not here.</summary>
    public void BeginAnew(LogTime now)
    {
        _stretches.Clear();
        _read.Clear();
        _since = now;
    }

    /// <summary>Keeps the past from now on, if it does not already; false when the machine has no cheap copies.</summary>
    public bool TryKeep(LogTime now)
    {
        if (!_isKept)
        {
            if (MachineCopies.Fork(definition, machine) is null)
            {
                return false;
            }

            _isKept = true;
            BeginAnew(now);
        }

        _wasAsked = true;
        return true;
    }

    /// <summary>
    /// The machine as it was at a moment, which is then kept for longer; null if it is not kept. It is before the log's
    /// time, so nothing more will happen in it but the end of transactions.
    /// </summary>
    public IReplicatedStateMachine? Use(LogTime moment)
    {
        Stretch? found = Find(moment);
        if (found is not null)
        {
            _read.Add(moment);
        }

        return found?.Machine;
    }

    private Stretch? Find(LogTime moment) =>
        _stretches.Find(stretch => stretch.From <= moment && moment < stretch.Until);

    private static bool IsInUse(Stretch stretch, LogTime now) =>
        now.MillisecondsSince(stretch.LastRead) <= KeptMs && now.MillisecondsSince(stretch.Until) <= LongestUseMs;
}
