using System.Collections.Frozen;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Machines.Stores;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Transit;

/// <summary>The features' counts of some rows. They lie in the tables of a shard that has nothing else.</summary>
internal sealed class RowCounts : IRowCounts
{
    private static readonly FrozenDictionary<byte, Feature> FeaturesByTable = (
        from feature in Feature.All
        from table in feature.Tables
        where table.IsCounted
        select KeyValuePair.Create((byte)table.Id, feature)).ToFrozenDictionary();

    private readonly EntityTables _counts;

    public RowCounts(ByteString encoded)
    {
        var store = new StateStore();
        if (!encoded.IsEmpty)
        {
            using var input = new MemoryStream(encoded.ToByteArray());
            store.Absorb(input);
        }

        _counts = new EntityTables(store);
    }

    public static bool Covers(byte table) => FeaturesByTable.ContainsKey(table);

    public void Count(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int change) => FeaturesByTable[key[0]].Count(_counts, key, value, change);

    public ByteString Encode()
    {
        _counts.Save();
        using var output = new MemoryStream();
        using IStateCapture capture = _counts.Store.Capture();
        capture.WriteTo(output);
        return UnsafeByteOperations.UnsafeWrap(output.ToArray());
    }

    public void AddTo(EntityTables shard) => Array.ForEach(Feature.All, feature => feature.AddCounts(shard, _counts));

    public void ReplaceThoseOf(EntityTables shard)
    {
        Array.ForEach(Feature.All, feature => feature.ClearCounts(shard));
        AddTo(shard);
    }
}
