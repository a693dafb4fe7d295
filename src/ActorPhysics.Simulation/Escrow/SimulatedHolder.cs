using System.Buffers;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Escrow;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Escrow;

/// <summary>The real store on a model of a causal replica: a log whose updates are acknowledged and replicated only once they are durable.</summary>
internal sealed class SimulatedHolder(SeededRandom random)
{
    private readonly Queue<Action> _waitingForDisk = [];
    private List<(Dot Dot, byte[] Delta)> _disk = [];
    private List<(Dot Dot, byte[] Delta)> _backup = [];
    private Dot _last = new(random.NextBits(), 0);

    public CrdtStore Store { get; private set; } = new();

    public ulong Member { get; } = random.NextBits();

    /// <summary>The operator knows this. The holder does not.</summary>
    public bool WasRestored { get; private set; }

    public bool IsCutOff { get; set; }

    /// <summary>The ids of the spends that became durable here.</summary>
    public SortedSet<string> Spends { get; } = new(StringComparer.Ordinal);

    public void Update(CrdtUpdate update, Action<HolderReply> whenDurable)
    {
        Dot dot = _last with { Sequence = _last.Sequence + 1 };
        if (Store.TryPrepare(update.Encode(), new UpdateContext(dot, 0, Member, dot.Origin), out byte[] delta, out byte[] result, out _))
        {
            Store.Apply(_last = dot, delta);
            _waitingForDisk.Enqueue(() =>
            {
                _disk.Add((dot, delta));
                whenDurable(HolderReply.Decode(result));
            });
        }
    }

    public void Sync(int updates = int.MaxValue)
    {
        while (updates-- > 0 && _waitingForDisk.TryDequeue(out Action? write))
        {
            write();
        }
    }

    public void Pull(SimulatedHolder peer, bool asState)
    {
        peer.Sync(asState ? int.MaxValue : 0);
        List<(Dot Dot, byte[] Delta)> missing = [.. peer._disk.ExceptBy(_disk.Select(each => each.Dot), each => each.Dot)];
        _disk.AddRange(missing);
        if (asState)
        {
            Store.Merge(peer.Capture());
        }
        else
        {
            missing.ForEach(each => Store.Apply(each.Dot, each.Delta));
        }
    }

    public byte[] Capture()
    {
        var output = new ArrayBufferWriter<byte>();
        Store.Capture(output);
        return output.WrittenSpan.ToArray();
    }

    public void Restart()
    {
        _waitingForDisk.Clear();
        (Store, _last) = (new CrdtStore(), new Dot(random.NextBits(), 0));
        _disk.ForEach(each => Store.Apply(each.Dot, each.Delta));
    }

    public void BackUp() => _backup = [.. _disk];

    public void Restore()
    {
        (_disk, WasRestored) = ([.. _backup], true);
        Spends.Clear();
        Restart();
    }
}
