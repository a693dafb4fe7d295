using System.Net.Security;
using System.Net.Sockets;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Nodes.Transport;

/// <summary>
/// One TLS handshake. It reads files and takes milliseconds of CPU time, so it runs on one of the process's loops for handshakes. A silent peer
/// holds no thread.
/// </summary>
/// <param name="socket">Connected and non-blocking. It is closed unless <paramref name="ended"/> gets a session.</param>
/// <param name="ended">Called once on <paramref name="home"/>, with a session or with the reason why there is none.</param>
internal sealed class HandshakeRun(
    Socket socket, Func<SslStream, Task<PeerCertificate>> handshake, TimeSpan timeout, EventLoop home, Action<TlsSession?, string> ended)
    : ILoopWork, IReadinessHandler, ITimerTarget
{
    private static readonly EventLoop?[] Loops = new EventLoop?[Math.Clamp(Environment.ProcessorCount / 2, 1, 4)];
    private static int _lastLoop;

    private readonly TlsSession _session = new(socket);
    private EventLoop? _loop;
    private Task<PeerCertificate>? _outcome;
    private SocketWatch? _watch;
    private TimerHandle _deadline;
    private CancellationTokenRegistration _cancellation;

    public void Start(CancellationToken cancel)
    {
        try
        {
            _loop = NextLoop();
        }
        catch (Exception refusal)
        {
            // The process is at its limit of threads or files.
            _session.Dispose();
            home.Post(new Result(ended, session: null, refusal.Message));
            return;
        }

        _cancellation = cancel.UnsafeRegister(state => _ = _loop.InvokeAsync(() => End("the node has given up the TLS handshake")), state: null);
        _loop.Post(this);
    }

    void ILoopWork.RunOnLoop()
    {
        _watch = _loop!.Watch(_session.Wire.Socket, Readiness.Readable, this);
        _deadline = _loop.SetTimer(MonotonicClock.Read() + timeout, this, tag: 0);
        _outcome = handshake(_session.Stream);
        SocketReady(Readiness.None);
    }

    public void SocketReady(Readiness ready)
    {
        PolledStream wire = _session.Wire;
        if ((ready & Readiness.Readable) != 0)
        {
            wire.OnReadable();
        }

        wire.Send();
        if (_outcome!.IsCompletedSuccessfully)
        {
            _session.Peer = _outcome.Result;
            End(failure: null);
        }
        else if (_outcome.IsCompleted)
        {
            End(_outcome.Exception?.InnerException?.Message ?? "the TLS handshake was cancelled");
        }
        else
        {
            _watch!.Interest = wire.HasUnsent ? Readiness.Readable | Readiness.Writable : Readiness.Readable;
        }
    }

    void ITimerTarget.TimerFired(TimerHandle timer, ulong tag) => End("the TLS handshake took too long");

    private static EventLoop NextLoop()
    {
        lock (Loops)
        {
            _lastLoop = (_lastLoop + 1) % Loops.Length;
            if (Loops[_lastLoop] is { Completion.IsCompleted: false } running)
            {
                return running;
            }

            var loop = new EventLoop(new EventLoopOptions { Name = "tls handshakes", Spin = TimeSpan.Zero }, NullLogger.Instance);
            try
            {
                loop.Start();
                return Loops[_lastLoop] = loop;
            }
            catch
            {
                loop.Dispose();
                throw;
            }
        }
    }

    private void End(string? failure)
    {
        if (_watch is null)
        {
            return;
        }

        _watch.Dispose();
        _watch = null;
        _loop!.CancelTimer(_deadline);
        _cancellation.Unregister();
        if (failure is not null)
        {
            _session.Dispose();

            // A handshake that was cut short has failed by now, and .NET would report that as unobserved.
            _ = _outcome?.Exception;
        }

        home.Post(new Result(ended, failure is null ? _session : null, failure ?? ""));
    }

    private sealed class Result(Action<TlsSession?, string> ended, TlsSession? session, string failure) : ILoopWork, IDroppable
    {
        public void RunOnLoop() => ended(session, failure);

        public void Dropped() => session?.Dispose();
    }
}
