namespace ActorPhysics.Entities.Server.Machine.Limits;

/// <summary>The gates of one queue whose parked lanes the leader has yet to look at, oldest first. It decides no state.</summary>
internal sealed class ParkedChanges
{
    private const int MaxGates = 4096;

    private readonly Queue<ulong> _gates = new();
    private readonly Dictionary<ulong, ulong> _lowestAdded = [];

    /// <summary>Whether a change may be missing, so that the leader must look at every gate.</summary>
    public bool IsIncomplete { get; set; } = true;

    /// <param name="addedRank">Of the lane that was parked, if one was.</param>
    public void Add(ulong gate, ulong addedRank = ulong.MaxValue)
    {
        if (_lowestAdded.TryGetValue(gate, out ulong lowest))
        {
            _lowestAdded[gate] = Math.Min(lowest, addedRank);
        }
        else if (_gates.Count < MaxGates)
        {
            _gates.Enqueue(gate);
            _lowestAdded.Add(gate, addedRank);
        }
        else
        {
            IsIncomplete = true;
        }
    }

    public (ulong Gate, ulong LowestAdded)? Take() =>
        _gates.TryDequeue(out ulong gate) && _lowestAdded.Remove(gate, out ulong lowest) ? (gate, lowest) : null;
}
