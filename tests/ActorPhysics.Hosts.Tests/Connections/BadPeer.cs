using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Testing;
using Akka.Actor;

namespace ActorPhysics.Hosts.Tests.Connections;

/// <summary>A port on loopback at which the test answers Akka.Remote's calls.</summary>
internal sealed class BadPeer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public BadPeer() => _listener.Start();

    public string Address => $"{_listener.LocalEndpoint}";

    public static Task CloseAsync(Socket socket)
    {
        socket.Shutdown(SocketShutdown.Both);
        return Task.CompletedTask;
    }

    public static Task ResetAsync(Socket socket)
    {
        socket.Close(timeout: 0);
        return Task.CompletedTask;
    }

    public static async Task SendGarbageAsync(Socket socket)
    {
        await socket.SendAsync("HTTP/1.1 400 Bad Request\r\n\r\n"u8.ToArray());
        await UntilClosedAsync(socket);
    }

    /// <summary>Fails if the caller accepts the certificate, and so sends its first message.</summary>
    public static async Task PresentAsync(Socket socket, TlsOptions files)
    {
        using X509Certificate2 certificate = X509CertificateLoader.LoadPkcs12FromFile(files.CertificatePath, files.Password);
        await using var tls = new SslStream(new NetworkStream(socket));
        int received = 0;
        await Record.ExceptionAsync(async () =>
        {
            await tls.AuthenticateAsServerAsync(certificate);
            received = await tls.ReadAsync(new byte[1]);
        }).WaitAsync(Eventually.Patience);
        Assert.Equal(0, received);
    }

    public static async Task UntilClosedAsync(Socket socket)
    {
        // A reset closes the connection as well.
        await using var stream = new NetworkStream(socket);
        await Record.ExceptionAsync(() => stream.CopyToAsync(Stream.Null)).WaitAsync(Eventually.Patience);
    }

    /// <summary>Makes the system call this port, and waits for the first byte of its handshake.</summary>
    public async Task<Socket> AcceptFromAsync(ActorSystem system)
    {
        await Eventually.HoldsAsync(() =>
        {
            Assert.Null(CoordinatedShutdown.Get(system).ShutdownReason);
            system.ActorSelection($"akka.ssl.tcp://{system.Name}@{Address}/user/nobody").Tell("hello");
            return Task.FromResult(_listener.Pending());
        });
        Socket socket = await _listener.AcceptSocketAsync();
        await socket.ReceiveAsync(new byte[1], SocketFlags.Peek).WaitAsync(Eventually.Patience);
        return socket;
    }

    public void Dispose() => _listener.Dispose();
}
