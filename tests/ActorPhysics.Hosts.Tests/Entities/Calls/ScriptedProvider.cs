using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

/// <summary>
/// A web service on a bare socket. The last segment of a path is its script, such as "504-400", with one step for each request: a status, "close"
/// or "hang". It is also a proxy, whose tunnels lead to the loopback port that they name.
/// </summary>
internal sealed class ScriptedProvider : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ConcurrentDictionary<string, List<string>> _keys = [];

    public ScriptedProvider()
    {
        _listener.Start();
        Address = new Uri($"http://{_listener.LocalEndpoint}/");
        _ = AcceptAsync();
    }

    public Uri Address { get; }

    /// <summary>The idempotency key of each request to the path.</summary>
    public string[] KeysOf(string path)
    {
        lock (_keys)
        {
            return [.. _keys.GetValueOrDefault(path) ?? []];
        }
    }

    /// <summary>Counts a request, and returns its step.</summary>
    public string Take(string path, string key)
    {
        lock (_keys)
        {
            List<string> keys = _keys.GetOrAdd(path, _ => []);
            keys.Add(key);
            return path.Split('/')[^1].Split('-').Take(keys.Count).Last();
        }
    }

    public void Dispose() => _listener.Dispose();

    private static async Task TunnelAsync(NetworkStream client, string target)
    {
        using var server = new TcpClient();
        await server.ConnectAsync(IPAddress.Loopback, IPEndPoint.Parse(target).Port);
        await client.WriteAsync("HTTP/1.1 200 OK\r\n\r\n"u8.ToArray());
        await Task.WhenAny(client.CopyToAsync(server.GetStream()), server.GetStream().CopyToAsync(client));
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptTcpClientAsync());
        }
    }

    private async Task ServeAsync(TcpClient accepted)
    {
        using TcpClient connection = accepted;
        NetworkStream stream = connection.GetStream();
        using var reader = new StreamReader(stream, Encoding.ASCII);
        string[] start = (await reader.ReadLineAsync())!.Split(' ');
        List<string[]> headers = [];
        while (await reader.ReadLineAsync() is { Length: > 0 } header)
        {
            headers.Add(header.Split(": ", 2));
        }

        string Header(string name) => string.Join(", ", headers.Where(each => each[0] == name).Select(each => each[1]));
        if (start[0] == "CONNECT")
        {
            Take(start[1], key: "");
            await TunnelAsync(stream, start[1]);
            return;
        }

        if (int.TryParse(Header("Content-Length"), CultureInfo.InvariantCulture, out int length) && length > 0)
        {
            await reader.ReadBlockAsync(new char[length]);
        }

        string step = Take(start[1], Header("Idempotency-Key"));
        if (step == "hang")
        {
            await reader.ReadToEndAsync();
        }
        else if (step != "close")
        {
            string head = $"HTTP/1.1 {step} Scripted\r\nLocation: {start[1]}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
            await stream.WriteAsync(Encoding.ASCII.GetBytes(head));
        }

        connection.Client.Shutdown(SocketShutdown.Send);
    }
}
