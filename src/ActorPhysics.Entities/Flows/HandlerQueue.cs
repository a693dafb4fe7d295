namespace ActorPhysics.Entities.Flows;

/// <summary>The work that waits for a handler thread. Clients pass a backlog of timers and messages, which still gets a share.</summary>
internal sealed class HandlerQueue
{
    private const int ClientTurns = 8;

    private readonly Queue<(Action Work, long Tick)> _ofClients = new();
    private readonly Queue<(Action Work, long Tick)> _deliveries = new();
    private int _passed;

    public int Count => _ofClients.Count + _deliveries.Count;

    /// <summary>When the oldest work was added; <see cref="long.MaxValue"/> if there is none.</summary>
    public long OldestTick => Math.Min(OldestIn(_ofClients), OldestIn(_deliveries));

    public void Add(Action work, bool isDelivery, long tick) => (isDelivery ? _deliveries : _ofClients).Enqueue((work, tick));

    public Action Take()
    {
        if (_deliveries.Count == 0 || (_ofClients.Count > 0 && _passed++ < ClientTurns))
        {
            return _ofClients.Dequeue().Work;
        }

        _passed = 0;
        return _deliveries.Dequeue().Work;
    }

    private static long OldestIn(Queue<(Action Work, long Tick)> queue) => queue.Count == 0 ? long.MaxValue : queue.Peek().Tick;
}
