using System.IO.Hashing;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>
/// Derives the ids of a step's work from the wait that has ended, and not from the timer or message that has carried the news. It serves one run of
/// a handler. See docs/design/processes.md.
/// </summary>
internal sealed class StepCauses
{
    private readonly HandlerContext _context;
    private readonly ByteString _entity;
    private readonly StoredWait[] _waits;
    private readonly WaitCause? _stored;
    private readonly long _stepCount;
    private readonly DateTimeOffset _waitsSince;

    // Causes are null for a client's request, and in a shard that takes none.
    private readonly ByteString? _handled;
    private ByteString? _cause;
    private ByteString? _causeOfLastStep;
    private ByteString? _replacement;
    private bool _hasEnded;

    // How many sends and timers of the outcome have their cause.
    private int _sends;
    private int _timers;

    public StepCauses(HandlerContext context)
    {
        _context = context;
        _entity = context.Type.KeyOf(context.Id);
        _waits = StoredWait.AllOf(State);
        _stored = WaitCause.Of(State, _entity);
        _stepCount = State.StepCount;
        _waitsSince = _waits is [] ? context.Now : State.StepSince.GetValueOrDefault();
        _handled = context.Source.HasIds ? context.Source.Id : null;
        _cause = _handled;
    }

    private ProcessState State => (ProcessState)_context.State;

    private bool HasMoved => State.StepCount != _stepCount;

    /// <summary>Whether a lost history may have used the ids that derive from the stored wait.</summary>
    private bool IsRepeated => _stored is { IsRepeated: true }
        || (ulong)Math.Max(0, _waitsSince.ToUnixTimeMilliseconds()) < _context.Process!.Ends.RewoundAt;

    /// <summary>Call before the stored wait's step runs, or is put off.</summary>
    public void OnEnded(StoredWait wait)
    {
        _hasEnded = _context.Source.HasIds && !HasMoved;
        if (!_hasEnded || _stored is null)
        {
            return;
        }

        bool hasRival = Array.Exists(_waits, other => other != wait && other.Then == wait.Then);
        if (_stored.HasEnded || wait.Kind == StoredWait.Delay || (wait.Kind == StoredWait.Answer && hasRival))
        {
            SwitchTo(_stored.Id);
        }
        else if (wait.Kind == StoredWait.Condition)
        {
            OnMet(_stored.Id, wait.Then, Array.Find(_waits, static other => other.Kind == StoredWait.Delay)?.Then);
        }
    }

    /// <summary>A condition that holds at once may hold only later when the work is done again, so both give the same cause.</summary>
    public void OnPassed(Step step, StepMethod next)
    {
        if (step.Next is null && _cause is not null)
        {
            OnMet(WaitAfter(_cause), next.Name, step.Waits.OfType<DelayWait>().MinBy(static wait => wait.Delay)?.Then.Name);
        }
    }

    /// <summary>The process has come to wait or has ended, and a handler may go on.</summary>
    public void OnEntered()
    {
        _causeOfLastStep = _cause;
        SwitchTo(_replacement ?? _handled);
    }

    /// <summary>The handled message only carries work that has this cause.</summary>
    public void Replace(ByteString cause, string label)
    {
        if (_handled is not null && !cause.IsEmpty)
        {
            _replacement = EffectIds.Derive(cause, label);
            SwitchTo(_replacement);
        }
    }

    /// <summary>The cause of the running step, for work that later commits do.</summary>
    public ByteString OfStep() => _cause ?? CreateCause();

    /// <summary>A request that is made again has its first tag, so the answer to either time ends the wait. Null for new work of a client.</summary>
    public ulong? TagOf(Send request, int place) =>
        _cause is null ? null : XxHash64.HashToUInt64(EffectIds.Derive(_cause, $"{SendLabels.LabelOf(request)}\0{State.StepCount}", place).Span) | 1;

    /// <summary>Stores the cause of the present wait. Call after the last change of the waits.</summary>
    public void Finish()
    {
        if (_replacement is not null)
        {
            SwitchTo(_cause);
        }

        if (!_context.Source.HasIds || _context.Outcome.Deleted || State.GetWaits().Length == 0)
        {
            return;
        }

        WaitCause? wait = (HasMoved ? _causeOfLastStep : _cause) switch
        {
            _ when !HasMoved && !_hasEnded => _stored,
            null => new WaitCause(CreateCause(), HasEnded: !HasMoved),
            var cause => new WaitCause(HasMoved ? WaitAfter(cause) : cause, HasEnded: !HasMoved, IsRepeated),
        };
        wait?.StoreIn(State, _entity);
    }

    /// <summary>A unit test has no source of random ones.</summary>
    private ByteString CreateCause() =>
        _context.Entities is null ? EffectIds.OfClock(1, $"{_context.Id}\0{State.StepCount}") : StoredCause.Create(_context);

    /// <summary>A wait has the id of its delay's firing, from which release 0.5.0 derives the next step too.</summary>
    private ByteString WaitAfter(ByteString cause) =>
        EffectIds.OfFiring(_entity.Span, new TimerRow { Cause = EffectIds.Derive(cause, EffectIds.LabelOfTimer(StepRunner.DelayTimer), place: 0) });

    /// <summary>A step that the delay leads to is due in any case. Any other is work of the request from which the message descends.</summary>
    private void OnMet(ByteString wait, string step, string? stepOfDelay)
    {
        if (_cause is not null)
        {
            SwitchTo(step == stepOfDelay ? wait : EffectIds.Derive(wait, $"met by {EffectIds.RootOf(_cause)}"));
        }
        else if (step == stepOfDelay && _context.Source.HasIds && !IsRepeated)
        {
            // A restore may undo this request, and the delay then repeats the step. A request after a restore is new work.
            SwitchTo(wait);
        }
    }

    private void SwitchTo(ByteString? next)
    {
        Outcome outcome = _context.Outcome;
        if (_cause is not null && _cause != _handled)
        {
            foreach (Send send in outcome.Sends.Skip(_sends).SelectMany(static send => send.Questions.Append(send)))
            {
                send.Cause = _cause;
            }

            foreach (TimerRow timer in outcome.Timers.Skip(_timers))
            {
                timer.Cause = _cause;
            }
        }

        _sends = outcome.Sends.Count;
        _timers = outcome.Timers.Count;
        _cause = next;
    }
}
