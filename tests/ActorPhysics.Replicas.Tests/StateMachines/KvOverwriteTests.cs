using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

namespace ActorPhysics.Replicas.Tests.StateMachines;

/// <summary>A value of the same length is overwritten in place, which nobody who holds the old one may see.</summary>
public sealed class KvOverwriteTests
{
    private static readonly byte[] Key = [7];
    private readonly KvMemoryMap _map = new();

    public KvOverwriteTests() => Put(_map, 1);

    [Fact]
    public void An_unshared_value_keeps_its_memory()
    {
        _map.TryGet(Key, out _, out ReadOnlySpan<byte> before);
        Put(_map, 2);

        Assert.Equal(2, before[0]);
    }

    [Fact]
    public void A_capture_keeps_the_old_value()
    {
        using IStateCapture capture = _map.Capture();
        Put(_map, 2);
        using var written = new MemoryStream();
        capture.WriteTo(written);

        Assert.Equal(1, written.ToArray()[^1]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_fork_and_its_origin_do_not_change_each_other(bool writesToFork)
    {
        KvMap fork = _map.Fork();
        Put(writesToFork ? fork : _map, 2);

        Assert.Equal(writesToFork ? (1, 2) : (2, 1), (Get(_map), Get(fork)));
    }

    [Fact]
    public void A_remembered_value_comes_back_each_time()
    {
        object held = _map.Remember(Key)!;
        foreach (byte value in (byte[])[2, 3])
        {
            Put(_map, value);
            _map.PutBack(Key, held);
            Assert.Equal(1, Get(_map));
        }
    }

    [Fact]
    public void A_value_that_is_put_back_into_an_earlier_fork_stays_shared()
    {
        KvMap fork = _map.Fork();
        Put(_map, 2);
        _map.Capture().Dispose();
        fork.PutBack(Key, _map.Remember(Key)!);
        Put(fork, 3);

        Assert.Equal(2, Get(_map));
    }

    private static void Put(KvMap map, byte value) => map.Set(Key, default, [value]);

    private static int Get(KvMap map) => map.TryGet(Key, out _, out ReadOnlySpan<byte> value) ? value[0] : -1;
}
