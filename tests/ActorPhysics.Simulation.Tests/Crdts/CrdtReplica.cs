using System.Buffers;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Simulation.Tests.Crdts;

/// <summary>A store with the log of its deltas, in causal order.</summary>
internal sealed class CrdtReplica(ulong origin, CrdtRegistry? types = null)
{
    private ulong _sequence;

    public CrdtStore Store { get; } = new(types);

    public List<(Dot Dot, byte[] Delta)> Log { get; } = [];

    public CrdtValue this[string key] => Read(new CrdtQuery(key));

    /// <summary>Returns the refusal, if there is one.</summary>
    public string? Try(byte[] update, ulong time = 0)
    {
        var dot = new Dot(origin, _sequence + 1);
        if (Store.TryPrepare(update, new UpdateContext(dot, time, origin, origin), out byte[] delta, out _, out var refusal))
        {
            _sequence++;
            Store.Apply(dot, delta);
            Log.Add((dot, delta));
        }

        return refusal?.Reason;
    }

    public CrdtReplica Do(params IEnumerable<CrdtUpdate> updates)
    {
        foreach (CrdtUpdate update in updates)
        {
            Assert.Null(Try(update.Encode()));
        }

        return this;
    }

    public CrdtReplica Pull(CrdtReplica peer, bool asState = false)
    {
        List<(Dot Dot, byte[] Delta)> missing = [.. peer.Log.ExceptBy(Log.Select(each => each.Dot), each => each.Dot)];
        Log.AddRange(missing);
        if (asState)
        {
            Store.Merge(peer.Capture());
        }
        else
        {
            missing.ForEach(each => Store.Apply(each.Dot, each.Delta));
        }

        return this;
    }

    public CrdtValue Read(CrdtQuery query)
    {
        Assert.True(Store.TryRead(query.Encode(), out byte[] answer, out string? refusal), refusal);
        return CrdtValue.Decode(answer);
    }

    public byte[] Capture()
    {
        var output = new ArrayBufferWriter<byte>();
        Store.Capture(output);
        return output.WrittenSpan.ToArray();
    }
}
