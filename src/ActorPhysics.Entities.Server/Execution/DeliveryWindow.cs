using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// Lets the large commits of timers and messages into a shard's log a few at a time, because a client's commit waits for all that is before it.
/// The scheduler's slots cannot do that: the size of an outcome shows only after its handler. Used on the replica's loop.
/// </summary>
internal sealed class DeliveryWindow
{
    /// <summary>The scheduler's slots alone bound the smaller commits well enough.</summary>
    public const int LargeRows = 32;

    private const int MaxRowsInLog = 1024;
    private const int MaxWaitingRows = 64 * 1024;

    private readonly Queue<(int Rows, Action<Action> Commit)> _waiting = [];
    private int _rowsInLog;
    private int _waitingRows;

    public static int RowsOf(Outcome outcome) =>
        outcome.Timers.Count
        + outcome.Events.Count
        + (outcome.Sends.Count == 0 ? 0 : outcome.Sends.Sum(static send => 1 + send.Questions.Count))
        + (outcome.Collections.Count == 0 ? 0 : outcome.Collections.Sum(static edits => edits.Items.Count));

    /// <summary>False if so much waits that the delivery could time out. It is then postponed, which counts as no failure.</summary>
    /// <param name="commit">Submits the commit, and calls its argument when that has an answer.</param>
    public bool TryAdd(int rows, Action<Action> commit)
    {
        if (_waitingRows >= MaxWaitingRows)
        {
            return false;
        }

        _waiting.Enqueue((rows, commit));
        _waitingRows += rows;
        Submit();
        return true;
    }

    private void Submit()
    {
        while (_waiting.Count > 0 && (_rowsInLog == 0 || _rowsInLog + _waiting.Peek().Rows <= MaxRowsInLog))
        {
            (int rows, Action<Action> commit) = _waiting.Dequeue();
            _waitingRows -= rows;
            _rowsInLog += rows;
            commit(() =>
            {
                _rowsInLog -= rows;
                Submit();
            });
        }
    }
}
