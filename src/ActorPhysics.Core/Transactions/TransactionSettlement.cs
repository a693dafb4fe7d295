using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Core.Transactions;

/// <summary>What is to be done next to settle a transaction.</summary>
internal enum SettlementStep
{
    /// <summary>Learn whether the part is prepared, and bury it if it is not.</summary>
    Probe,

    /// <summary>Tell the part the decision; the home is told what it shall decide, and answers what it did.</summary>
    Finish,

    /// <summary>Tell the home that every part has heard of the commit.</summary>
    Settle,
}

/// <summary>One request to the group of a part.</summary>
internal readonly record struct SettlementOrder(SettlementStep Step, PartNumber Part);

/// <summary>
/// Brings one transaction to its end, whoever does it: its client, a client that needs its keys, a node that waits for its decision. Any number may be at it at the
/// same time, and any may stop anywhere: all come to the same end.
/// <para>The rule: the home decides, by the first proposal that its log has. Commit is proposed only when all parts were seen prepared, abort only when one was
/// seen that never will be. As a prepared part stays so until it hears the decision, and the home decides before any part is told, both were never seen of one
/// transaction.</para>
/// </summary>
internal sealed class TransactionSettlement
{
    /// <summary>
    /// The detail of a tombstone that may stand in the place of an expired record. Only the transaction's own client knows that it is new.
    /// </summary>
    internal const string MayRepeatStart = "The group has no record of it, but had forgotten transactions of its age before its time was set back.";

    private readonly PartState[] _states;
    private readonly LogTime[] _times;
    private bool _isSettled;

    public TransactionSettlement(TransactionId id, int parts)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(parts, 1);
        Id = id;
        _states = new PartState[parts];
        _times = new LogTime[parts];
    }

    public TransactionId Id { get; }

    /// <summary><see cref="PartState.Committed"/> or <see cref="PartState.Aborted"/> once it is known what the home decided; unknown before.</summary>
    public PartState Decision { get; private set; }

    /// <summary>Whether the home has forgotten the transaction: then no part of it took effect that is still prepared; of others nothing can be told.</summary>
    public bool IsForgotten { get; private set; }

    /// <summary>When it committed.</summary>
    public LogTime Time { get; private set; }

    /// <summary>Why it was aborted, or would be.</summary>
    public AbortReason Reason { get; private set; } = AbortReason.Wounded;

    /// <summary>Words of the state machine; empty for most.</summary>
    public string Detail { get; private set; } = "";

    /// <summary>Whether the home's tombstone says <see cref="MayRepeatStart"/>.</summary>
    internal bool MayBeForgotten { get; private set; }

    /// <summary>Whether every part was seen prepared or committed: nobody can abort it any more, whether or not the home has decided.</summary>
    public bool IsCommitted => Decision == PartState.Committed || (Decision == PartState.Unknown && Array.TrueForAll(_states, state => state == PartState.Prepared));

    /// <summary>Whether nothing is left to be done.</summary>
    public bool IsOver => Decision != PartState.Unknown && _isSettled;

    /// <summary>Says why the transaction is aborted if it is, unless a part gives a reason of its own.</summary>
    public void BlameOn(AbortReason reason) => Reason = reason;

    /// <summary>A group answered what it knows of a part now.</summary>
    /// <param name="part">The part.</param>
    /// <param name="state">Anything but unknown.</param>
    /// <param name="time">When it was prepared or committed.</param>
    /// <param name="reason">Why it was aborted.</param>
    /// <param name="detail">The machine's words.</param>
    public void Hear(PartNumber part, PartState state, LogTime time, AbortReason reason = AbortReason.None, string detail = "")
    {
        if (state == PartState.Unknown)
        {
            return;
        }

        _states[part.Value] = state;
        _times[part.Value] = time;
        MayBeForgotten |= part.IsHome && state == PartState.Aborted && detail == MayRepeatStart;
        if (state == PartState.Aborted && reason != AbortReason.None && (reason != AbortReason.Wounded || Reason == AbortReason.None))
        {
            (Reason, Detail) = (reason, detail);
        }

        if (state == PartState.Committed || (part.IsHome && state != PartState.Prepared))
        {
            Decide(part, state, time);
        }
    }

    /// <summary>All that is to be asked now; each is asked until it is answered. Empty when it is over.</summary>
    public IReadOnlyList<SettlementOrder> Next()
    {
        if (Decision == PartState.Unknown)
        {
            return Undecided();
        }

        List<SettlementOrder> open = OthersThat(SettlementStep.Finish, static state => state is PartState.Prepared or PartState.Unknown);
        if (open.Count == 0 && !_isSettled)
        {
            _isSettled = Decision == PartState.Aborted || _states.Length == 1 || IsForgotten;
            return _isSettled ? [] : [new SettlementOrder(SettlementStep.Settle, PartNumber.Home)];
        }

        return open;
    }

    /// <summary>The home has noted that all parts have heard.</summary>
    public void Settled() => _isSettled = true;

    /// <summary>What a part is told: the decision, or to the home the proposal.</summary>
    public (bool IsCommitted, LogTime Time) Told => Decision switch
    {
        PartState.Committed => (true, Time),
        PartState.Unknown when IsCommitted => (true, _times.Max()),
        _ => (false, default),
    };

    private IReadOnlyList<SettlementOrder> Undecided()
    {
        bool isLost = Array.Exists(_states, state => state is PartState.Aborted or PartState.Forgotten);
        if (isLost || IsCommitted)
        {
            return [new SettlementOrder(SettlementStep.Finish, PartNumber.Home)];
        }

        // The home first: it may have decided, and then nobody needs to be probed.
        return _states[0] == PartState.Unknown
            ? [new SettlementOrder(SettlementStep.Probe, PartNumber.Home)]
            : OthersThat(SettlementStep.Probe, static state => state == PartState.Unknown);
    }

    private List<SettlementOrder> OthersThat(SettlementStep step, Func<PartState, bool> isMeant)
    {
        var orders = new List<SettlementOrder>();
        for (int i = 1; i < _states.Length; i++)
        {
            if (isMeant(_states[i]))
            {
                orders.Add(new SettlementOrder(step, new PartNumber((uint)i)));
            }
        }

        return orders;
    }

    private void Decide(PartNumber part, PartState state, LogTime time)
    {
        PartState decision = state == PartState.Committed ? PartState.Committed : PartState.Aborted;
        bool isSame = Decision == PartState.Unknown || Decision == decision || state == PartState.Forgotten || IsForgotten || MayBeForgotten;
        Invariant.Require(isSame, InvariantNames.TransactionAtomicity, (this, part, decision), static x => $"{x.Item1.Id}.{x.part} is {x.decision}, and was told to be otherwise");
        if (Decision == PartState.Unknown)
        {
            (Decision, Time, IsForgotten) = (decision, time, state == PartState.Forgotten);
        }
    }
}
