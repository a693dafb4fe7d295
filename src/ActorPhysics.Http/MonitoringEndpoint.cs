using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Http.Dashboard;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Dialing;
using ActorPhysics.Wire.Requests;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Metrics;

namespace ActorPhysics.Http;

/// <summary>Serves the dashboard, <c>/healthz</c>, <c>/readyz</c> and <c>/metrics</c> for a node of either host, at <see cref="HttpSettings.Address"/>.</summary>
public sealed class MonitoringEndpoint : IAsyncDisposable
{
    // They share the limit of open files with the journal.
    private static readonly long MaxConnections = Math.Clamp(OpenFileLimit.Limit / 32, 4, 256);
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(5);

    private readonly NodeOptions _options;
    private readonly ILogger _logger;
    private readonly MeterProvider _meters;
    private readonly IHost _host;
    private readonly DashboardToken? _token;
    private volatile Func<Task<NodeStatus>>? _status;
    private volatile NodeDashboard? _dashboard;

    private MonitoringEndpoint(NodeOptions options, HostPort address, ILogger logger)
    {
        (_options, _logger) = (options, logger);
        _token = address.IsLoopback ? new DashboardToken(options.Http) : null;
        IPEndPoint[] endpoints = ListenAddresses.Resolve(address, logger);
        TlsCredentials? credentials = options.Http.UsesTls ? new TlsCredentials(options.Transport.Tls.ToOptions(), logger) : null;
        _meters = Sdk.CreateMeterProviderBuilder()
            .AddMeter(Telemetry.Name, "System.Runtime")
            .AddView(instrument => IsOfAnotherNode(instrument.Meter) ? MetricStreamConfiguration.Drop : new() { CardinalityLimit = NodeMetrics.MaxSeriesOf(instrument) })
            .AddPrometheusExporter()
            .Build();
        _host = new HostBuilder()
            .ConfigureSlimWebHost(
                web => web.UseKestrelCore().ConfigureKestrel(kestrel => Listen(kestrel, endpoints, credentials)).Configure((_, app) => Route(app)),
                web => web.SuppressEnvironmentConfiguration = true)
            .ConfigureServices(services => services.AddSingleton(_meters).AddSingleton<IHostLifetime>(new NoSignals()))
            .Build();
    }

    /// <summary>Starts to listen. Call it before the node starts, so that liveness probes pass during a long recovery, and <see cref="Watch(IMonitoredNode)"/> after.</summary>
    /// <returns>Null if <see cref="HttpSettings.Address"/> is not set.</returns>
    /// <exception cref="TransportConfigurationException">The address or the certificate cannot be used.</exception>
    public static async Task<MonitoringEndpoint?> StartAsync(NodeOptions options, ILoggerFactory loggers, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(loggers);
        if (options.Http.Address is not { } address)
        {
            return null;
        }

        var endpoint = new MonitoringEndpoint(options, address, loggers.CreateLogger("ActorPhysics.Http"));
        try
        {
            await endpoint._host.StartAsync(cancellation).ConfigureAwait(false);
            endpoint._token?.Announce(loggers.CreateLogger(DashboardToken.Category));
            return endpoint;
        }
        catch (Exception cause)
        {
            await endpoint.DisposeAsync().ConfigureAwait(false);
            if (cause is IOException or SocketException)
            {
                throw new TransportConfigurationException($"http.address {address} cannot be used: {cause.Message}", cause);
            }

            throw;
        }
    }

    /// <summary>Names the started node. Until then the endpoint reports that it is alive and not ready.</summary>
    public void Watch(IMonitoredNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        Watch(node.GetStatusAsync);
    }

    /// <summary>Names the source of the probes' answers. The dashboard is served only if that is a node's own <see cref="IMonitoredNode.GetStatusAsync"/>.</summary>
    public void Watch(Func<Task<NodeStatus>> status)
    {
        _dashboard = status?.Target is IMonitoredNode node ? new NodeDashboard(node, _token) : null;
        _status = status;
    }

    public async ValueTask DisposeAsync()
    {
        using var grace = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        await _host.StopAsync(grace.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _host.Dispose();
        _meters.Dispose();
    }

    private bool IsOfAnotherNode(Meter meter) => meter.Tags?.Any(tag => tag.Key == Telemetry.NodeTag && !Equals(tag.Value, _options.OwnNode.Name)) == true;

    private void Listen(KestrelServerOptions kestrel, IPEndPoint[] endpoints, TlsCredentials? credentials)
    {
        kestrel.AddServerHeader = false;
        kestrel.Limits.MaxConcurrentConnections = MaxConnections;
        kestrel.Limits.KeepAliveTimeout = kestrel.Limits.RequestHeadersTimeout = _options.Transport.IdleTimeout;
        foreach (IPEndPoint endpoint in endpoints)
        {
            kestrel.Listen(endpoint, listen =>
            {
                listen.Protocols = HttpProtocols.Http1;
                if (credentials is not null)
                {
                    listen.UseHttps(HandshakeWith(credentials));
                }
            });
        }
    }

    // A certificate is optional here: the probes of orchestrators and load balancers have none.
    private TlsHandshakeCallbackOptions HandshakeWith(TlsCredentials credentials) => new()
    {
        OnConnection = context =>
        {
            TlsMaterial material = credentials.Current;
            return ValueTask.FromResult(TlsPolicy.ForAccepting(material.Own, material.Authorities, requireCertificate: false, (problem, expiry) =>
            {
                context.Connection.Features.Set(new ClientChain(expiry));
                if (problem is not null)
                {
                    TransportLog.AcceptRefused(_logger, context.Connection.RemoteEndPoint, problem);
                }

                return problem is null;
            }));
        },
    };

    private void Route(IApplicationBuilder app)
    {
        app.Use(next => context => CertificateProblems.Expired(context.Features.Get<ClientChain>()?.Expiry) is { } problem ? RefuseAndCloseAsync(context, problem) : next(context));
        app.Use(next => context => context.Request.Path.Value switch
        {
            not ("/healthz" or "/readyz" or "/metrics") and var path when !DashboardSite.Paths.Contains(path) =>
                ReplyAsync(context, StatusCodes.Status404NotFound, "try /, /healthz, /readyz or /metrics"),
            _ when context.Request.Method is not ("GET" or "HEAD") => ReplyAsync(context, StatusCodes.Status405MethodNotAllowed, "use GET"),
            "/metrics" => MaySeeDetails(context) ? next(context) : ReplyAsync(context, StatusCodes.Status403Forbidden, "a client certificate is required"),
            ("/healthz" or "/readyz") and var path => ProbeAsync(context, needsReady: path == "/readyz"),
            _ => _dashboard?.ServeAsync(context) ?? ReplyAsync(context, StatusCodes.Status503ServiceUnavailable, _status is null ? "starting" : "the dashboard needs Watch(node)"),
        });
        app.UseOpenTelemetryPrometheusScrapingEndpoint();
    }

    private bool MaySeeDetails(HttpContext context) =>
        !_options.Http.UsesTls || !_options.Transport.Tls.RequireClientCertificate || context.Connection.ClientCertificate is not null;

    private async Task ProbeAsync(HttpContext context, bool needsReady)
    {
        (bool passes, string detail) = await CheckAsync(needsReady, context.RequestAborted).ConfigureAwait(false);
        int code = passes ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        await ReplyAsync(context, code, MaySeeDetails(context) ? detail : "").ConfigureAwait(false);
    }

    private async Task<(bool Passes, string Detail)> CheckAsync(bool needsReady, CancellationToken cancellation)
    {
        if (_status is not { } read)
        {
            return (!needsReady, "starting");
        }

        try
        {
            var node = read.Target as IMonitoredNode;
            if (node?.StorageFailure is { } failure)
            {
                return (false, failure);
            }

            // Liveness never waits for other nodes.
            if (!needsReady && node is not null)
            {
                string? restartReason = await node.GetRestartReasonAsync().WaitAsync(StatusTimeout, cancellation).ConfigureAwait(false);
                return (restartReason is null, restartReason ?? "alive");
            }

            Health health = node is not null
                ? await node.GetHealthAsync(cancellation).WaitAsync(StatusTimeout, cancellation).ConfigureAwait(false)
                : Health.OfNode(await read().WaitAsync(StatusTimeout, cancellation).ConfigureAwait(false));
            return needsReady
                ? (health.Level != HealthLevel.Unhealthy, health.WithoutData().ToString())
                : (true, "alive");
        }
        catch (Exception cause) when (!cancellation.IsCancellationRequested)
        {
            return (false, $"the node does not answer: {cause.Message}");
        }
    }

    private static Task RefuseAndCloseAsync(HttpContext context, string problem)
    {
        context.Response.Headers.Connection = "close";
        return ReplyAsync(context, StatusCodes.Status403Forbidden, problem);
    }

    private static Task ReplyAsync(HttpContext context, int code, string text)
    {
        context.Response.StatusCode = code;
        context.Response.ContentType = "text/plain; charset=utf-8";
        context.Response.Headers.Allow = "GET, HEAD";
        return context.Response.WriteAsync(text + "\n", context.RequestAborted);
    }

    /// <summary>A feature of a connection, which keep-alive may hold open past the expiry of the client's certificate.</summary>
    private sealed record ClientChain(DateTime? Expiry);

    /// <summary>The default lifetime would take SIGINT and SIGTERM away from the application.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
