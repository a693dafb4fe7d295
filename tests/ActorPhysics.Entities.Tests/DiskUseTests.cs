using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Testing;

namespace ActorPhysics.Entities.Tests;

/// <summary>What a store spares its disk, and that this changes no answer.</summary>
public sealed class DiskUseTests
{
    private readonly CountingTable _disk = new();
    private readonly StateStore _store;

    public DiskUseTests() => _store = new StateStore(_disk, count: 0, sizeBytes: 0);

    [Fact]
    public void Rows_that_leave_before_a_write_never_reach_the_disk()
    {
        _store.Put("put"u8, []);
        _store.Add("added"u8, []);
        _store.Add("scanned"u8, []);
        _store.Delete("added"u8);
        Assert.True(_store.Scan(default).MoveNext());
        _store.Delete("put"u8);
        _store.Delete("scanned"u8);

        _store.WriteBatch();

        Assert.Equal(0, _disk.RowsWritten);
    }

    [Fact]
    public void A_small_kind_answers_for_absent_keys_from_memory()
    {
        UseQueue(from: 0, count: 5000);
        _disk.Reads = 0;

        UseQueue(from: 5000, count: 5000);

        Assert.InRange(_disk.Reads, 0, 100);
    }

    [Fact]
    public void A_large_kind_is_seldom_read_in_vain()
    {
        const int Rows = 100_000;
        for (int number = 0; number < Rows; number++)
        {
            _store.Add(KeyOf(number), []);
        }

        _store.WriteBatch();
        for (int number = 0; number < Rows; number++)
        {
            Assert.True(_store.TryGet(KeyOf(number), out _));
        }

        Assert.InRange(_disk.RowsRead, Rows / 2, Rows * 1.05);
    }

    [Theory]
    [InlineData(1, 6)]
    [InlineData(2, 6)]
    [InlineData(3, 40)]
    [InlineData(4, 40)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void It_behaves_as_a_sorted_dictionary_however_its_writes_stall(int seed, int variety)
    {
        var random = new Random(seed);
        var model = new SortedDictionary<string, byte[]>(StringComparer.Ordinal);
        FrozenChanges? frozen = null;
        for (int step = 0; step < 60_000; step++)
        {
            byte[] key = Key();
            string name = Convert.ToHexString(key);
            byte[] value = new byte[random.Next(100) == 0 ? random.Next(60_000) : random.Next(3)];
            random.NextBytes(value);
            Assert.Equal(model.GetValueOrDefault(name), _store.TryGet(key, out var found) ? found.ToArray() : null);
            switch (random.Next(100))
            {
                case < 20 when model.TryAdd(name, value):
                    _store.Add(key, value);
                    break;
                case < 40:
                    _store.Put(key, model[name] = value);
                    break;
                case < 85:
                    Assert.Equal(model.Remove(name), _store.Delete(key));
                    break;
                case < 90:
                    byte[] to = random.Next(3) == 0 ? [(byte)(key[0] + 1)] : Key();
                    Assert.Equal(Between(name, Convert.ToHexString(to)), KeysOf(_store.Scan(key, to)));
                    break;
                case < 96:
                    // As a replica's table does, it takes nothing while another thread has changes to write.
                    _disk.StallsAfter = frozen is not null ? 0 : random.Next(3) == 0 ? random.Next(6) : null;
                    _store.WriteBatch();
                    break;
                case 96:
                    frozen ??= _store.FreezeChanges();
                    break;
                default:
                    _disk.StallsAfter = null;
                    frozen?.WriteBy(_disk.Write);
                    frozen = null;
                    break;
            }

            Assert.Equal(model.Count, _store.Count);
        }

        byte[] Key() => [random.GetItems<byte>([0, 1, 255], 1)[0], (byte)random.Next(variety), (byte)random.Next(4)];

        IEnumerable<string> Between(string from, string to) =>
            model.Keys.Where(each => string.CompareOrdinal(each, from) >= 0 && string.CompareOrdinal(each, to) < 0);
    }

    private static byte[] KeyOf(int number) => [(byte)'q', (byte)(number >> 16), (byte)(number >> 8), (byte)number];

    private static IEnumerable<string> KeysOf(StoreCursor cursor)
    {
        while (cursor.MoveNext())
        {
            yield return Convert.ToHexString(cursor.Key);
        }
    }

    /// <summary>Each row stays for ten steps, so a few are in every write.</summary>
    private void UseQueue(int from, int count)
    {
        for (int number = from; number < from + count; number++)
        {
            _store.Put(KeyOf(number + 10), []);
            Assert.Equal(number >= 10, _store.Delete(KeyOf(number)));
            Assert.True(_store.Scan(KeyOf(number), "r"u8).MoveNext());
            if (number % 100 == 0)
            {
                _store.WriteBatch();
            }
        }
    }
}
