using System.Net;
using Kommander;
using Kommander.Communication.Grpc;
using Kommander.Data;
using Kommander.Discovery;
using Kommander.Time;
using Kommander.WAL;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Peers;

/// <summary>A node of Kommander, on gRPC and its RocksDB log. It writes no checkpoints, so a run pays for no compaction of the log.</summary>
internal sealed class KommanderPeer(IRaft raft) : IPeer
{
    // Partition 0 is Kommander's own. One partition for the data matches the one group of the other systems.
    private const int Partition = 1;
    private const string EntryType = "put";

    public static async Task<IPeer> StartAsync(int number, Addresses addresses, string folder)
    {
        // Kommander's own server starts with as many threads.
        ThreadPool.SetMinThreads(128, 128);
        IPEndPoint address = addresses.Raft(number);
        RaftConfiguration configuration = new()
        {
            NodeName = $"node-{number}",
            NodeId = number,
            Host = address.Address.ToString(),
            Port = address.Port,
            InitialPartitions = 1,

            // No system in the comparison encrypts its traffic.
            GrpcScheme = "http://",
            TransportSecurity = new() { RequireTls = false },

            // The default: a commit waits for one flush on a majority, and the commit marker goes out with a later flush.
            WalSingleFsyncCommit = true,

            // Its docs advise this for loads with many writes. It adds no delay.
            GrpcEnableAppendLogsCoalescing = true,
        };
        StaticDiscovery others = new([.. Addresses.Nodes.Where(node => node != number).Select(node => new RaftNode(addresses.Raft(node).ToString()))]);

        // The empty builder reads no settings from files or the environment, so nothing adds a listener.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(address, listener => listener.Protocols = HttpProtocols.Http2));
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddRouting().AddKommanderGrpc().AddSingleton<IRaft>(services =>
        {
            var logger = services.GetRequiredService<ILogger<IRaft>>();

            // Its README names RocksDB for production. With syncWrites, every node calls fdatasync on each append.
            RocksDbWAL log = new(folder, "log", logger, syncWrites: true);
            return new RaftManager(configuration, others, log, new GrpcCommunication(), new HybridLogicalClock(), logger);
        });
        WebApplication host = builder.Build();
        host.MapGrpcRaftRoutes();

        // The host catches SIGTERM, and would leave the front end running.
        host.Lifetime.ApplicationStopping.Register(() => Environment.Exit(0));

        Store store = new();
        var raft = host.Services.GetRequiredService<IRaft>();
        raft.OnLogRestored += Apply;
        raft.OnReplicationReceived += Apply;
        await host.StartAsync(CancellationToken.None);
        await raft.JoinCluster(CancellationToken.None);
        return new KommanderPeer(raft);

        Task<bool> Apply(int partition, RaftLog entry)
        {
            if (entry is { LogType: EntryType, LogData: { } packed })
            {
                store.Apply(new(packed));
            }

            return Task.FromResult(true);
        }
    }

    public async Task<bool> ReplicateAsync(byte[] entry) =>
        await raft.AmILeaderQuick(Partition) && (await raft.ReplicateLogs(Partition, EntryType, entry)).Success;
}
