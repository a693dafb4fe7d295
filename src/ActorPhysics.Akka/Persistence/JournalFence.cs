namespace ActorPhysics.Akka.Persistence;

/// <summary>
/// Answers one question: since this was asked, was there a moment at which no later incarnation of the replica had begun? The journal alone knows. A message of
/// ours that it took answers it, and so does a look at what follows our last one; one answer serves all who asked before. Whoever says "I still follow
/// you" or "this is the newest state" waits for it; what waits for a record of its own anyway does not need it.
/// </summary>
/// <param name="look">Reads what follows our last message in the journal; the outcome is told to <see cref="Seen"/> or <see cref="LookFailed"/>.</param>
/// <param name="takesFreedNumbers">
/// Whether messages are deleted. The journal takes a number again whose message is gone, so a message of ours that it took proves nothing: a later incarnation may have
/// begun, gone on and deleted what would have been in our way. Then only a look answers, also the question whether a message of ours counts.
/// </param>
/// <param name="isExclusive">Whether a lock keeps other systems out of the journal. Then the answer is yes, at once, until the replica ends.</param>
internal sealed class JournalFence(Action look, bool takesFreedNumbers = false, bool isExclusive = false)
{
    private readonly Queue<(long AskedAt, Action Confirmed, Action? Refused)> _waiting = new();

    // Counts questions and writes in the order in which they came.
    private long _clock;
    private int _writes;
    private long _lookedAt;
    private bool _isLooking;
    private bool _isClosed;

    /// <summary>Whether there is no need to ask.</summary>
    public bool IsCertain => isExclusive && !_isClosed;

    /// <summary>Calls one of the two: confirmed, or refused because the journal cannot be asked now.</summary>
    public void Ask(Action confirmed, Action refused)
    {
        if (isExclusive)
        {
            (_isClosed ? refused : confirmed)();
            return;
        }

        _waiting.Enqueue((++_clock, confirmed, refused));
        LookIfIdle();
    }

    /// <summary>A message goes to the journal.</summary>
    /// <returns>To be given to <see cref="Written"/>.</returns>
    public long Writing()
    {
        _writes++;
        return ++_clock;
    }

    /// <summary>The journal took it: when it did, nobody had come after us, unless it takes freed numbers.</summary>
    /// <param name="counts">Called when that is certain, after those of earlier messages. Never called when it is not: then we are fenced.</param>
    public void Written(long writing, Action counts)
    {
        _writes--;
        if (!takesFreedNumbers)
        {
            Answer(writing, isConfirmed: true);
        }

        Count(counts);
    }

    /// <summary>Something rests on all messages that the journal has taken so far.</summary>
    /// <param name="counts">As for <see cref="Written"/>.</param>
    public void Count(Action counts)
    {
        if (takesFreedNumbers)
        {
            _waiting.Enqueue((++_clock, counts, null));
        }
        else
        {
            counts();
        }

        LookIfIdle();
    }

    /// <summary>The check that was requested has read nothing yet, so it also answers those who have asked since.</summary>
    public void LookBegins() => _lookedAt = _clock;

    /// <summary>What the look found: nothing of a later incarnation.</summary>
    /// <param name="isCertain">False when it could not read all that was there.</param>
    public void Seen(bool isCertain)
    {
        _isLooking = false;
        if (isCertain)
        {
            Answer(_lookedAt, isConfirmed: true);
        }

        LookIfIdle();
    }

    public void LookFailed()
    {
        _isLooking = false;
        Answer(_lookedAt, isConfirmed: false);
        LookIfIdle();
    }

    /// <summary>The replica ends here: nobody is answered with a yes any more.</summary>
    public void Close()
    {
        _isClosed = true;
        Answer(long.MaxValue, isConfirmed: false);
    }

    private void Answer(long through, bool isConfirmed)
    {
        while (_waiting.TryPeek(out (long AskedAt, Action Confirmed, Action? Refused) oldest) && oldest.AskedAt <= through)
        {
            _waiting.Dequeue();
            (isConfirmed ? oldest.Confirmed : oldest.Refused)?.Invoke();
        }
    }

    private void LookIfIdle()
    {
        // A message that is on its way will answer, where it can.
        if (_waiting.Count > 0 && (_writes == 0 || takesFreedNumbers) && !_isLooking)
        {
            _isLooking = true;
            _lookedAt = _clock;
            look();
        }
    }
}
