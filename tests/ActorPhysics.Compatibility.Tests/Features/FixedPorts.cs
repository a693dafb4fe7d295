using System.Net;
using System.Net.Sockets;

namespace ActorPhysics.Compatibility.Tests.Features;

/// <summary>
/// The loopback ports of a <see cref="FeatureCluster"/>. A config group stores its nodes' addresses and dials them again, so the tests use the writer's ports.
/// They lie below those that other tests draw. One more port serves as a lock, on which concurrent test runs take turns.
/// </summary>
internal sealed class FixedPorts(TcpListener taken) : IDisposable
{
    private const int LockPort = 9460;
    private const int MostNodes = 4;

    public static int PeerPortOf(int node) => LockPort + node;

    /// <summary>Where an Akka.NET node serves TCP clients.</summary>
    public static int ClientPortOf(int node) => LockPort + MostNodes + node;

    public static async Task<FixedPorts> TakeAsync()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        while (true)
        {
            var taken = new TcpListener(IPAddress.Loopback, LockPort);
            try
            {
                taken.Start();
                for (int port = LockPort + 1; port <= ClientPortOf(MostNodes); port++)
                {
                    using var probe = new TcpListener(IPAddress.Loopback, port);
                    probe.Start();
                }

                return new FixedPorts(taken);
            }
            catch (SocketException failure)
            {
                taken.Dispose();
                if (deadline.IsCancellationRequested)
                {
                    throw new IOException($"the ports {LockPort} to {ClientPortOf(MostNodes)} are not all free", failure);
                }
            }

            await Task.Delay(100, CancellationToken.None);
        }
    }

    public void Dispose() => taken.Dispose();
}
