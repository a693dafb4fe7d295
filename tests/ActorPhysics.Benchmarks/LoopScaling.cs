using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Checksums;
using ActorPhysics.Wire.Machines;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Benchmarks;

/// <summary>
/// Writes to one node with many groups over TCP, and prints the throughput and each thread's CPU time by the number of event loops. The clients run in
/// this process, and their time is listed too. Linux only.
/// </summary>
internal static class LoopScaling
{
    private const int Groups = 256;
    private const int Clients = 512;

    /// <param name="loopCounts">Values of <c>node.loops</c>, separated by commas.</param>
    /// <param name="hashCounts">How often the machine hashes each command, separated by commas; 0 stands for <c>kv</c>.</param>
    public static async Task RunAsync(string loopCounts, string hashCounts, TimeSpan duration)
    {
        Console.WriteLine("| host | machine | cores | loops | writes/s | µs per write: node loop | group loops | journal | clients and rest | GC pauses |\n|---|---|---|---|---|---|---|---|---|---|");
        foreach (int hashes in hashCounts.Split(',').Select(count => int.Parse(count, CultureInfo.InvariantCulture)))
        {
            foreach ((string host, string loops) in ((string[])["standalone", "akka"]).SelectMany(host => loopCounts.Split(',').Select(loops => (host, loops))))
            {
                DirectoryInfo folder = Directory.CreateTempSubdirectory("actorphysics-loops-");
                try
                {
                    string figures = await (host == "akka" ? RunAkkaAsync(loops, hashes, duration) : RunNodeAsync(folder.FullName, loops, hashes, duration));
                    Console.WriteLine($"| {host} | {(hashes == 0 ? "kv" : $"{hashes} hashes")} | {Environment.ProcessorCount} | {loops} | {figures} |");
                }
                finally
                {
                    folder.Delete(recursive: true);
                }
            }
        }
    }

    private static async Task<string> RunNodeAsync(string folder, string loops, int hashes, TimeSpan duration)
    {
        var address = new NodeAddress("127.0.0.1", LoopbackPorts.Find(1)[0]);
        string settings = $$"""
            actorphysics {
              cluster.nodes = [ { id = 1, name = node, address = "{{address}}" } ]
              node.data-dir = {{JsonSerializer.Serialize(folder)}}
              {{SharedSettings(loops, hashes)}}
            }
            """;
        await using var node = new Node(NodeOptions.FromText(settings, "loops"), StateMachineRegistry.WithBuiltIns().Add(Hashing(hashes)), NullLoggerFactory.Instance);
        await node.StartAsync();
        return await MeasureAsync(address, duration);
    }

    private static async Task<string> RunAkkaAsync(string loops, int hashes, TimeSpan duration)
    {
        var address = new NodeAddress("127.0.0.1", LoopbackPorts.Find(1)[0]);
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Nodes = 1,
            Machines = (_, machines) => machines.Add(Hashing(hashes)),
            NodeConfig = _ => $$"""actorphysics { node.client-address = "{{address}}", persistence.journal = "actorphysics.wal", {{SharedSettings(loops, hashes)}} }""",
        });
        return await MeasureAsync(address, duration);
    }

    private static StateMachineDefinition Hashing(int hashes) => new("hashing", 1, () => new HashingMachine(hashes));

    private static string SharedSettings(string loops, int hashes) => $$"""
        node.loops = {{loops}}
        groups = [ {{string.Join(", ", Enumerable.Range(1, Groups).Select(id => $"{{ id = {id}, name = g{id}, machine = {(hashes == 0 ? "kv" : "hashing")}, members = [1] }}"))}} ]
        """;

    private static async Task<string> MeasureAsync(NodeAddress address, TimeSpan duration)
    {
        await using ActorPhysicsClient client = await ActorPhysicsClient.ConnectAsync(new ClientOptions { Nodes = [address] });
        var commands = Enumerable.Range(0, 400).Select(key => KvCommands.Put($"key-{key}", new byte[256])).ToArray();
        await Task.WhenAll(Enumerable.Range(1, Groups).Select(group => client.WriteAsync(new GroupId((ulong)group), commands[0]).AsTask()));
        using var stopping = new CancellationTokenSource();
        long writes = 0;
        Task load = Task.WhenAll(Enumerable.Range(0, Clients).Select(async _ =>
        {
            while (!stopping.IsCancellationRequested)
            {
                await client.WriteAsync(new GroupId((ulong)Random.Shared.Next(Groups) + 1), commands[Random.Shared.Next(commands.Length)], cancellation: CancellationToken.None);
                Interlocked.Increment(ref writes);
            }
        }));

        await Task.Delay(duration / 2, stopping.Token);
        double[] before = ReadMicroseconds();
        Interlocked.Exchange(ref writes, 0);
        long start = Stopwatch.GetTimestamp();
        await Task.Delay(duration, stopping.Token);
        (long done, TimeSpan took, double[] after) = (Interlocked.Read(ref writes), Stopwatch.GetElapsedTime(start), ReadMicroseconds());
        await stopping.CancelAsync();
        await load;
        return $"{done / took.TotalSeconds:N0} | {string.Join(" | ", after.Zip(before, (to, from) => $"{(to - from) / done:0.0}"))}";
    }

    /// <summary>The totals behind the table's last five columns. A collection also counts as CPU time of the thread that caused it.</summary>
    private static double[] ReadMicroseconds()
    {
        double[] threads = new double[3];
        foreach (string thread in Directory.GetDirectories("/proc/self/task"))
        {
            try
            {
                int column = File.ReadAllText($"{thread}/comm").TrimEnd([.. "0123456789\n"]) switch { "node" or "actorphysics.di" => 0, "node/loop" => 1, "journal" => 2, _ => -1 };
                if (column >= 0)
                {
                    threads[column] += double.Parse(File.ReadAllText($"{thread}/schedstat").Split(' ')[0], CultureInfo.InvariantCulture) / 1000;
                }
            }
            catch (IOException)
            {
                // A pool thread has just ended.
            }
        }

        return [.. threads, Environment.CpuUsage.TotalTime.TotalMicroseconds - threads.Sum(), GC.GetTotalPauseDuration().TotalMicroseconds];
    }

    /// <summary>Stands for an application whose commands cost more than their replication.</summary>
    private sealed class HashingMachine(int hashes) : IReplicatedStateMachine
    {
        private Crc32C _sum;

        public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            Crc32C sum = _sum;
            for (int i = 0; i < hashes; i++)
            {
                sum = sum.Append(command);
            }

            _sum = sum;
            return MachineOutcome.Done;
        }

        public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer) => MachineOutcome.Refused;

        public IStateCapture Capture() => StateCapture.JsonNow(_sum.Value);

        public void Restore(Stream snapshot) => _sum = new Crc32C(StateCapture.ReadJson<uint>(snapshot));
    }
}
