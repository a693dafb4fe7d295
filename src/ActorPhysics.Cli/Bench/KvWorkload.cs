using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Cli.Bench;

/// <summary>What part of the operations reads, writes, and reads and then writes the same key.</summary>
internal readonly record struct KvMix(string Name, double Reads, double Writes, double ReadModifyWrites)
{
    public static KvMix OnlyWrites { get; } = new("write", 0, 1, 0);
    public static KvMix OnlyReads { get; } = new("read", 1, 0, 0);

    /// <summary>The core workloads of the Yahoo! Cloud Serving Benchmark (Cooper et al., SoCC '10) that a key-value store without scans can run.</summary>
    public static IReadOnlyList<KvMix> Profiles { get; } =
        [new("ycsb-a", 0.5, 0.5, 0), new("ycsb-b", 0.95, 0.05, 0), new("ycsb-c", 1, 0, 0), new("ycsb-f", 0.5, 0, 0.5)];
}

/// <summary>Where the keys live: a group, or a space by its name.</summary>
internal sealed record KvPlace(GroupId Group, string? Space);

/// <summary>Reads and writes keys of the <c>kv</c> machine.</summary>
internal sealed class KvWorkload(KvMix mix, KvPlace place, KeyChooser chooser, int keys, int valueBytes, ReadLevel level) : IBenchWorkload
{
    private const int Read = 0;
    private const int Write = 1;
    private const int ReadModifyWrite = 2;

    // Requests that are encoded once cost the load generator less; beyond this they would cost it its memory.
    private const long MostKeptBytes = 256L << 20;
    private const int LoadedAtOnce = 256;

    private readonly byte[]?[] _puts = new byte[keys][];
    private readonly bool _keepsPuts = (long)keys * (valueBytes + 64) <= MostKeptBytes;
    private readonly byte[] _value = RandomValue(valueBytes);

    public string Name { get; } = $"{mix.Name}, {valueBytes} bytes, {keys} keys{(mix.Reads + mix.ReadModifyWrites > 0 ? $", {level} reads" : "")}";

    public IReadOnlyList<string> Operations { get; } = ["read", "write", "read-modify-write"];

    /// <summary>Where something is read, every key has a value first.</summary>
    public async Task PrepareAsync(ActorPhysicsClient client, CancellationToken cancellation)
    {
        if (mix.Reads + mix.ReadModifyWrites == 0)
        {
            return;
        }

        var loader = new KvClient(this, client, 0);
        await Parallel.ForAsync(0, keys, new ParallelOptions { MaxDegreeOfParallelism = LoadedAtOnce, CancellationToken = cancellation }, async (key, _) => await loader.WriteAsync(key).ConfigureAwait(false)).ConfigureAwait(false);
    }

    public IWorkloadClient CreateClient(ActorPhysicsClient client, int number) => new KvClient(this, client, number);

    private static string KeyOf(int number) => $"bench-{number}";

    private byte[] PutOf(int key) => _puts[key] ?? EncodePut(key);

    private byte[] EncodePut(int key)
    {
        byte[] encoded = KvCommands.Put(KeyOf(key), _value);
        if (_keepsPuts)
        {
            _puts[key] = encoded;
        }

        return encoded;
    }

    private static byte[] RandomValue(int bytes)
    {
        byte[] value = new byte[bytes];
        new Random(1).NextBytes(value);
        return value;
    }

    private sealed class KvClient(KvWorkload workload, ActorPhysicsClient client, int number) : IWorkloadClient
    {
        private readonly Random _random = new(number);
        private readonly SpaceClient? _space = workload.Place.Space is { } name ? new SpaceClient(client, name) : null;

        public ValueTask<Reply<ReadOnlyMemory<byte>>> RunAsync(out int kind)
        {
            int key = workload.Chooser.Next(_random);
            double drawn = _random.NextDouble();
            kind = drawn < workload.Mix.Reads ? Read : drawn < workload.Mix.Reads + workload.Mix.Writes ? Write : ReadModifyWrite;
            return kind switch
            {
                Read => ReadAsync(key),
                Write => WriteAsync(key),
                _ => ReadAndWriteAsync(key),
            };
        }

        public ValueTask<Reply<ReadOnlyMemory<byte>>> WriteAsync(int key)
        {
            byte[] command = workload.PutOf(key);
            return _space is null ? client.WriteAsync(workload.Place.Group, command) : _space.WriteAsync(Encoding.UTF8.GetBytes(KeyOf(key)), command);
        }

        private ValueTask<Reply<ReadOnlyMemory<byte>>> ReadAsync(int key)
        {
            string name = KeyOf(key);
            byte[] query = KvQueries.Get(name);
            return _space is null ? client.ReadAsync(workload.Place.Group, query, workload.Level) : _space.ReadAsync(Encoding.UTF8.GetBytes(name), query, workload.Level);
        }

        private async ValueTask<Reply<ReadOnlyMemory<byte>>> ReadAndWriteAsync(int key)
        {
            await ReadAsync(key).ConfigureAwait(false);
            return await WriteAsync(key).ConfigureAwait(false);
        }
    }

    private KvMix Mix => mix;
    private KvPlace Place => place;
    private KeyChooser Chooser => chooser;
    private ReadLevel Level => level;
}
