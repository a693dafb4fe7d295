using System.Net;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Peers;

/// <summary>A node of DotNext.Net.Cluster, on its TCP transport and its write-ahead log.</summary>
internal sealed class DotNextPeer(RaftCluster cluster) : IPeer
{
    public static async Task<IPeer> StartAsync(int number, Addresses addresses, string folder)
    {
        // Its docs name TCP as the transport with the most bandwidth.
        RaftCluster.TcpConfiguration configuration = new(addresses.Raft(number))
        {
            // The three members are fixed, so they are listed in memory and no node starts a cluster alone.
            ColdStart = false,
            ConfigurationStorage = null,

            // A request includes the follower's flush, and on a busy machine that can outlast the default of 150 ms. These are etcd's election timeouts,
            // in the order that DotNext's docs advise: connect < request < lower election timeout, and the upper one twice the lower.
            LowerElectionTimeout = 1000,
            UpperElectionTimeout = 2000,
            RequestTimeout = TimeSpan.FromMilliseconds(900),
            ConnectTimeout = TimeSpan.FromMilliseconds(150),
            LoggerFactory = LoggerFactory.Create(logging => logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning)),
        };
        var members = ((InMemoryClusterConfigurationStorage<EndPoint>)configuration.ConfigurationStorage!).CreateInitialConfigurationBuilder();
        foreach (int node in Addresses.Nodes)
        {
            members.Add(addresses.Raft(node));
        }

        members.Build();

        DotNextStateMachine machine = new(new(Path.Combine(folder, "snapshots")));
        await machine.RestoreAsync(CancellationToken.None);
        WriteAheadLog.Options log = new()
        {
            Location = Path.Combine(folder, "log"),

            // Its docs name this as the fastest for writes. The log then writes its files with O_SYNC.
            MemoryManagement = WriteAheadLog.MemoryManagementStrategy.PrivateMemory,

            // The default is one file for every 4 KiB, and its docs warn that an entry larger than a chunk is slower to apply.
            ChunkSize = 4 << 20,
        };
        RaftCluster cluster = new(configuration) { AuditTrail = new DotNextLog(log, machine) };
        await cluster.StartAsync(CancellationToken.None);
        return new DotNextPeer(cluster);
    }

    public async Task<bool> ReplicateAsync(byte[] entry)
    {
        try
        {
            // It returns once the entry is committed and applied.
            await cluster.ReplicateAsync(entry.AsMemory(), token: CancellationToken.None);
            return true;
        }
        catch (NotLeaderException)
        {
            return false;
        }
    }
}
