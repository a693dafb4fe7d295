using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace ActorPhysics.Peers;

/// <summary>
/// Takes puts from clients and packs those that wait into one log entry. It never waits for more.
/// Both libraries commit more puts this way than with an entry for each put.
/// </summary>
internal sealed class FrontEnd(IPeer peer)
{
    // The library has the next entry at hand while it flushes one. With no limit, puts would never wait, and each would get its own entry.
    private const int EntriesInFlight = 4;

    // Below the 4 MiB that Kommander sends to a follower in one message, even with one more put of the largest size.
    private const int BatchBytes = 1 << 20;

    private static readonly byte[] Committed = [1];
    private static readonly byte[] Failed = [0];

    private readonly Channel<(Connection Client, Frame Request)> _waiting = Channel.CreateUnbounded<(Connection, Frame)>();

    /// <summary>Runs until the process is killed. An unexpected exception ends the node, so that a benchmark cannot miss it.</summary>
    public async Task ServeAsync(IPEndPoint address) =>
        await await Task.WhenAny([AcceptAsync(address), .. Enumerable.Range(0, EntriesInFlight).Select(_ => ReplicateAsync())]);

    private async Task AcceptAsync(IPEndPoint address)
    {
        using TcpListener listener = new(address);
        listener.Start();
        while (true)
        {
            Connection client = new(await listener.AcceptSocketAsync());
            _ = client.RunAsync(request => Take(client, request));
        }
    }

    private void Take(Connection client, Frame request)
    {
        if (Store.IsPut(request.Body))
        {
            _waiting.Writer.TryWrite((client, request));
        }
        else
        {
            client.Send(new(request.Id, Failed));
        }
    }

    private async Task ReplicateAsync()
    {
        List<(Connection Client, Frame Request)> batch = [];
        while (true)
        {
            batch.Add(await _waiting.Reader.ReadAsync());
            for (int bytes = batch[0].Request.Body.Length; bytes < BatchBytes && _waiting.Reader.TryRead(out var next); bytes += next.Request.Body.Length)
            {
                batch.Add(next);
            }

            byte[] answer = await peer.ReplicateAsync(Store.Pack(batch.ConvertAll(waiting => waiting.Request.Body))) ? Committed : Failed;
            foreach ((Connection client, Frame request) in batch)
            {
                client.Send(new(request.Id, answer));
            }

            batch.Clear();
        }
    }
}
