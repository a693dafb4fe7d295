using System.Buffers;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using Model = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace ActorPhysics.Hosting.Tests.Stores;

public sealed class StateStoreTests
{
    [Theory]
    [InlineData(StateStorage.Memory)]
    [InlineData(StateStorage.Disk)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_store_and_its_forks_behave_as_sorted_dictionaries(StateStorage storage)
    {
        using var replica = new DiskReplica();
        var random = new Random(1);
        List<(StateStore Store, Model Model)> all = [(storage == StateStorage.Disk ? replica.Store : new StateStore(), Model.Empty.WithComparers(StringComparer.Ordinal))];
        for (int step = 0; step < 8000; step++)
        {
            int which = random.Next(2) * random.Next(all.Count);
            (StateStore store, Model model) = all[which];
            (byte[] key, byte[] other) = (Bytes(), Bytes());
            (string from, string to) = (Convert.ToHexString(key), Convert.ToHexString(other));
            KeyValuePair<string, string>[] range = [.. model.Where(entry => string.CompareOrdinal(entry.Key, from) >= 0 && (to == "" || string.CompareOrdinal(entry.Key, to) < 0))];
            if (step % 100 < 50)
            {
                // A scan merges the added keys into the other changes, so there are stretches without one.
                Assert.Equal(range, EntriesOf(store.Scan(key, other)));
            }

            Assert.Equal(model.GetValueOrDefault(from), store.TryGet(key, out ReadOnlyMemory<byte> value) ? Convert.ToHexString(value.Span) : null);
            Assert.Equal((model.Count, model.Sum(entry => entry.Key.Length + entry.Value.Length) / 2L), (store.Count, store.SizeBytes));
            switch (random.Next(100))
            {
                case < 50 when !model.ContainsKey(from):
                    store.Add(key, other);
                    model = model.Add(from, to);
                    break;
                case < 70:
                    store.Put(key, other);
                    model = model.SetItem(from, to);
                    break;
                case < 90:
                    Assert.Equal(model.ContainsKey(from), store.Delete(key));
                    model = model.Remove(from);
                    break;
                case < 97:
                    store.WriteBatch();
                    break;
                case 97:
                    Assert.Equal(range.Length, store.DeleteRange(key, other));
                    model = model.RemoveRange(range.Select(entry => entry.Key));
                    break;
                case 98:
                    var taker = new StateStore();
                    taker.Absorb(new MemoryStream(BytesOf(store.Partition(each => each.Length == 3, key, other))));
                    Assert.Equal(range.Where(entry => entry.Key.Length == 6), EntriesOf(taker.Scan(default)));
                    store.Absorb(new MemoryStream(BytesOf(taker.Capture())));
                    break;
                default:
                    all.Add((store.Fork(), model));
                    break;
            }

            all[which] = (store, model);
        }

        byte[] Bytes() => random.GetItems<byte>([0, 1, 128, 255], random.Next(5));
    }

    [Theory]
    [InlineData(ShardingKind.Hash)]
    [InlineData(ShardingKind.Ordered)]
    public void Kv_gives_the_same_bytes_on_disk_as_in_memory(ShardingKind kind)
    {
        using var replica = new DiskReplica();
        var (memory, disk) = ((KvMachine)KvMachine.Definition.Create(), (KvMachine)replica.State.Machine);
        var random = new Random(1);
        for (ulong index = 1; index < 6000; index++)
        {
            string key = $"{random.Next(4000)}";
            byte[] command = random.Next(8) switch
            {
                0 => KvCommands.Delete(key),
                1 => KvCommands.Add(key, 1),
                2 => KvCommands.CompareAndSet(key, "1"u8, []),
                3 => KvCommands.Range(key, $"{random.Next(4000)}", limit: 9),
                4 => KvCommands.Get(key),
                int other => KvCommands.Put(key, new byte[random.Next(500)], ifAbsent: other == 5),
            };
            var context = new ApplyContext(new Coordinate(DiskReplica.Group, default, default, new LogIndex(index)), new EntryOrdinal((uint)index % 3), default);
            var (expected, actual) = (new ArrayBufferWriter<byte>(), new ArrayBufferWriter<byte>());
            memory.Apply(context, command, expected);
            disk.Apply(context, command, actual);
            Assert.Equal(expected.WrittenSpan, actual.WrittenSpan);
        }

        byte[] whole = BytesOf(memory.Capture());
        KeyRange upper = KeyRange.TryCreate(kind == ShardingKind.Hash ? KeyPoint.At(new HashPoint(1UL << 63)) : KeyPoint.At(SpaceKey.OfText("3")), null)!.Value;
        byte[] part = BytesOf(disk.Partition(upper, kind));
        Assert.Equal(BytesOf(memory.Partition(upper, kind)), part);
        Assert.Equal(memory.SizeBytes, disk.SizeBytes);
        disk.Absorb(new MemoryStream(part));
        Assert.Equal(whole, BytesOf(disk.Capture()));
        Assert.Throws<InvalidDataException>(() => disk.Absorb(new MemoryStream(part)));
    }

    [Fact]
    public void Added_entries_of_any_size_and_order_are_found_before_and_after_they_reach_the_disk()
    {
        using var replica = new DiskReplica();
        var memory = new StateStore();
        var random = new Random(1);
        List<byte[]> keys = [];
        while (memory.SizeBytes < 7 * 1024 * 1024)
        {
            // The keys of one kind arrive in order, and those of the other do not.
            keys.Add(Encoding.ASCII.GetBytes(random.Next(2) == 0 ? $"a{keys.Count:D6}" : $"e{random.Next(50)}-{keys.Count}"));
            byte[] value = new byte[random.Next(100) == 0 ? random.Next(100_000) : random.Next(600)];
            random.NextBytes(value);
            memory.Put(keys[^1], value);
            replica.Store.Add(keys[^1], value);

            byte[] earlier = keys[random.Next(keys.Count)];
            Assert.True(memory.TryGet(earlier, out ReadOnlyMemory<byte> expected));
            Assert.True(replica.Store.TryGet(earlier, out ReadOnlyMemory<byte> actual));
            Assert.Equal(expected.Span, actual.Span);
        }

        Assert.Equal((memory.Count, memory.SizeBytes), (replica.Store.Count, replica.Store.SizeBytes));
        Assert.True(BytesOf(memory.Capture()).AsSpan().SequenceEqual(BytesOf(replica.Store.Capture())));
    }

    [Fact]
    public void A_key_past_the_limit_changes_nothing()
    {
        var store = new StateStore();
        store.Put(new byte[StateStore.MaxKeyBytes], []);
        Assert.Throws<ArgumentOutOfRangeException>(() => store.Put(new byte[StateStore.MaxKeyBytes + 1], []));
        Assert.Equal(1, store.Count);
    }

    [Fact]
    public void A_write_ends_a_scan()
    {
        var store = new StateStore();
        StoreCursor cursor = store.Scan(default);
        store.Put("key"u8, []);
        Assert.Throws<InvalidOperationException>(() => cursor.MoveNext());
    }

    [Theory]
    [InlineData("register", "folder", "does not keep its state in a StateStore")]
    [InlineData("elsewhere", "folder", "state outside the store would be lost")]
    [InlineData("kv", null, "store.dir is not set")]
    public void What_cannot_run_on_disk_is_refused_with_the_reason(string machine, string? folder, string reason)
    {
        StateMachineRegistry machines = StateMachineRegistry.WithBuiltIns().Add(StateMachineDefinition.OnStore("elsewhere", 1, _ => KvMachine.Definition.Create()));
        using var catalog = new MachineCatalog(NodeOptions.Default(), machines, folder, StorePorts.Local);

        Assert.Null(catalog.Find(new MachineName(machine, StateStorage.Disk).ToString(), keys: null, out string? complaint));
        Assert.Contains(reason, complaint, StringComparison.Ordinal);
    }

    private static IEnumerable<KeyValuePair<string, string>> EntriesOf(StoreCursor cursor)
    {
        while (cursor.MoveNext())
        {
            yield return new(Convert.ToHexString(cursor.Key), Convert.ToHexString(cursor.Value));
        }
    }

    private static byte[] BytesOf(IStateCapture capture)
    {
        using var bytes = new MemoryStream();
        capture.WriteTo(bytes);
        capture.Dispose();
        return bytes.ToArray();
    }
}
