using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Replicas.Tests.StateMachines;

/// <summary>Maps that were read back, most of whose leaves nobody has needed yet, against a sorted dictionary.</summary>
public sealed class KvReaderTests
{
    [Theory]
    [InlineData(0, 10)]
    [InlineData(1, 10)]
    [InlineData(32, 10)]
    [InlineData(33, 10)]
    [InlineData(56, 10)]
    [InlineData(57, 2_000)]
    [InlineData(1_000, 10)]
    [InlineData(1_025, 10)]
    [InlineData(30_000, 300)]
    [InlineData(70, 1_000_000)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void What_was_read_back_changes_like_any_other_map(int keys, int mostValueBytes)
    {
        CheckChanges(keys, mostValueBytes, bytes => new MemoryStream(bytes));
        CheckChanges(keys, mostValueBytes, bytes => new KeptStream(bytes));
    }

    private static void CheckChanges(int keys, int mostValueBytes, Func<byte[], Stream> open)
    {
        var random = new Random(keys);
        SortedDictionary<string, byte[]> model = Draw(random, keys, mostValueBytes);
        CowTree<KvValue> tree = new KvReader(open(Written(model))).Read();
        tree.CheckShape();
        AssertSame(model, tree.Capture());

        // A second one, because walking through the first may have unpacked everything.
        tree = new KvReader(open(Written(model))).Read();
        (CowTreeCapture<KvValue> Capture, SortedDictionary<string, byte[]> Then) before = (tree.Capture(), new(model, StringComparer.Ordinal));
        for (int change = 0; change < 3 * Math.Min(keys, 2_000) + 10; change++)
        {
            string key = NameOf(random.Next(2 * keys + 1));
            switch (random.Next(3))
            {
                case 0:
                    Assert.Equal(model.Remove(key), tree.Remove(Encoding.UTF8.GetBytes(key)));
                    break;
                case 1:
                    model[key] = [(byte)change];
                    tree.Set(Encoding.UTF8.GetBytes(key), new KvValue(model[key], default));
                    break;
                default:
                    Assert.Equal(model.TryGetValue(key, out byte[]? expected), tree.TryGet(Encoding.UTF8.GetBytes(key), out KvValue found));
                    Assert.Equal(expected ?? [], new KvPageReader().BytesOf(found));
                    break;
            }
        }

        tree.CheckShape();
        AssertSame(model, tree.Capture());
        AssertSame(before.Then, before.Capture);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Pitfall", "24")]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Leaves_may_be_needed_here_and_in_a_capture_at_the_same_time(bool kept)
    {
        SortedDictionary<string, byte[]> model = Draw(new Random(7), 20_000, 100);
        CowTree<KvValue> tree = new KvReader(kept ? new KeptStream(Written(model)) : new MemoryStream(Written(model))).Read();
        CowTreeCapture<KvValue> capture = tree.Capture();
        CowTree<KvValue> fork = tree.Fork();
        Task reader = Task.Run(() => AssertSame(model, capture));
        Task writer = Task.Run(() => Overwrite(fork, model.Keys.Reverse(), 1));
        var pages = new KvPageReader();
        foreach (string key in model.Keys)
        {
            // Whoever reads has the bytes at hand from then on; so may the capture.
            tree.Find(Encoding.UTF8.GetBytes(key)).Load(pages);
        }

        Overwrite(tree, model.Keys, 2);
        await Task.WhenAll(reader, writer);
        Assert.All(model.Keys, key => Assert.True(tree.TryGet(Encoding.UTF8.GetBytes(key), out KvValue value) && new KvPageReader().BytesOf(value) is [2]));
        Assert.All(model.Keys, key => Assert.True(fork.TryGet(Encoding.UTF8.GetBytes(key), out KvValue value) && new KvPageReader().BytesOf(value) is [1]));
    }

    [Fact]
    public void Bytes_behind_the_last_key_are_refused()
    {
        byte[] sound = Written(Draw(new Random(1), 100, 10));
        Assert.Throws<InvalidDataException>(() => ReadBack([.. sound, 0]));
        Assert.Throws<InvalidDataException>(() => ReadBack(sound[..^1]));
    }

    private static void Overwrite(CowTree<KvValue> tree, IEnumerable<string> keys, byte value)
    {
        foreach (string key in keys)
        {
            tree.Set(Encoding.UTF8.GetBytes(key), new KvValue([value], default));
        }
    }

    private static SortedDictionary<string, byte[]> Draw(Random random, int keys, int mostValueBytes)
    {
        var model = new SortedDictionary<string, byte[]>(StringComparer.Ordinal);
        while (model.Count < keys)
        {
            byte[] value = new byte[random.Next(mostValueBytes + 1)];
            random.NextBytes(value);
            model.TryAdd(NameOf(random.Next(2 * keys + 1)), value);
        }

        return model;
    }

    private static string NameOf(int number) => $"{(number % 3 == 0 ? "accounts/" : "")}{number:D6}";

    private static byte[] Written(SortedDictionary<string, byte[]> model)
    {
        var tree = new CowTree<KvValue>();
        ulong index = 0;
        foreach ((string key, byte[] value) in model)
        {
            tree.Set(Encoding.UTF8.GetBytes(key), new KvValue(value, new ValueVersion(new LogIndex(++index), default)));
        }

        using var output = new MemoryStream();
        using (var capture = new KvCapture(tree.Capture()))
        {
            capture.WriteTo(output);
        }

        return output.ToArray();
    }

    private static CowTree<KvValue> ReadBack(byte[] bytes) => new KvReader(new MemoryStream(bytes)).Read();

    private static void AssertSame(SortedDictionary<string, byte[]> expected, CowTreeCapture<KvValue> capture)
    {
        Assert.Equal(expected.Count, capture.Count);
        var pages = new KvPageReader();
        CowTreeCursor<KvValue> cursor = capture.Scan(default);
        foreach ((string key, byte[] value) in expected)
        {
            Assert.True(cursor.MoveNext());
            Assert.Equal(key, Encoding.UTF8.GetString(cursor.Key));
            Assert.True(pages.BytesOf(cursor.Value).SequenceEqual(value));
        }

        Assert.False(cursor.MoveNext());
    }

    /// <summary>Bytes that are there for as long as somebody refers to them.</summary>
    private sealed class KeptStream(byte[] bytes) : MemoryStream(bytes, 0, bytes.Length, writable: false, publiclyVisible: true), IKeepableStream, ISnapshotContent
    {
        public ISnapshotContent Keep(long fromBytes) => fromBytes == 0 ? this : throw new NotSupportedException();

        public void Read(long offsetBytes, Span<byte> destination) => GetBuffer().AsSpan((int)offsetBytes, destination.Length).CopyTo(destination);
    }
}
