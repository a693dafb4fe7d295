using System.Net;
using System.Text;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Archive;

/// <summary>An HTTP server on loopback that gives the answers which real servers give only by accident. It takes one request at a time.</summary>
internal sealed class ScriptedServer : IDisposable
{
    private readonly HttpListener _listener = new();

    public ScriptedServer(Func<HttpListenerRequest, (int Status, string Body)> answer)
    {
        Endpoint = $"http://127.0.0.1:{LoopbackPorts.Find(1)[0]}";
        _listener.Prefixes.Add($"{Endpoint}/");
        _listener.Start();

        // It ends with an exception when the listener closes.
        _ = Task.Run(() => ServeAsync(answer), CancellationToken.None);
    }

    public string Endpoint { get; }

    public void Dispose() => _listener.Close();

    private async Task ServeAsync(Func<HttpListenerRequest, (int Status, string Body)> answer)
    {
        while (true)
        {
            HttpListenerContext context = await _listener.GetContextAsync();
            await context.Request.InputStream.CopyToAsync(Stream.Null, CancellationToken.None);
            (int status, string body) = answer(context.Request);
            context.Response.StatusCode = status;
            context.Response.ContentType = "application/xml";
            context.Response.Close(Encoding.UTF8.GetBytes(body), willBlock: true);
        }
    }
}
