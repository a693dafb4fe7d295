using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Replicas.Tests.Stores;

public sealed class AddedEntriesTests
{
    [Fact]
    public void Keys_leave_in_order_however_long_they_tie()
    {
        // Blocks of eight bytes make ties in every pass, and trailing zeros tie with the padding of shorter keys.
        var random = new Random(1);
        string[] blocks = ["0000000000000000", "0000000000000001", "8000000000000000", "FFFFFFFFFFFFFFFF"];
        string[] keys =
        [
            .. Enumerable.Range(0, 20_000)
                .Select(_ => string.Concat(random.GetItems(blocks, random.Next(8))) + string.Concat(random.GetItems(["00", "01", "FF"], random.Next(3))))
                .Distinct(),
        ];
        var added = new AddedEntries();
        Array.ForEach(keys, key => added.Add(Convert.FromHexString(key), Convert.FromHexString($"AA{key}")));

        List<(string, string)> drained = [];
        added.CopyTo((key, value) => drained.Add((Convert.ToHexString(key), Convert.ToHexString(value))));

        Assert.Equal(keys.Order(StringComparer.Ordinal).Select(key => (key, $"AA{key}")), drained);
    }
}
