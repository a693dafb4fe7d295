using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Events;

/// <summary>Runs a consumer or a projection as long as the application does, and starts it again after each failure.</summary>
/// <param name="run">Ends only by an exception.</param>
internal sealed partial class EventWorker(
    IServiceProvider services, ConsumerId id, Func<CancellationToken, Task> run, Func<CancellationToken, Task<bool>> isBehind)
    : BackgroundService, IOwesWork
{
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan CatchUpPause = TimeSpan.FromMilliseconds(5);

    private readonly ILogger _logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("ActorPhysics.Entities.Events");
    private volatile Exception? _lastFault;

    public async Task<bool> CatchUpAsync(CancellationToken cancellation)
    {
        Exception? earlier = _lastFault;
        bool wasBehind = false;
        while (await isBehind(cancellation).ConfigureAwait(false))
        {
            if (_lastFault is { } fault && fault != earlier)
            {
                throw new InvalidOperationException($"The {id} has failed: {fault.Message}", fault);
            }

            wasBehind = true;
            await Task.Delay(CatchUpPause, cancellation).ConfigureAwait(false);
        }

        return wasBehind;
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // The node starts in a hosted service of its own, and stops before this one may.
        IHostApplicationLifetime application = services.GetRequiredService<IHostApplicationLifetime>();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, application.ApplicationStopping);
        using (var starting = CancellationTokenSource.CreateLinkedTokenSource(ending.Token, application.ApplicationStarted))
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, starting.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        }

        for (TimeSpan pause = ShortestPause; !ending.IsCancellationRequested; pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
        {
            ConsumerProgress? progress = null;
            try
            {
                RunningConsumers consumers = services.GetRequiredService<EntityClient>().Caller.Consumers;
                consumers.Logger = _logger;
                progress = consumers.Add(id, ending.Token);
                await run(ending.Token).ConfigureAwait(false);
            }
            catch (Exception fault)
            {
                if (!ending.IsCancellationRequested)
                {
                    // It may have failed before it began, as for an unknown type.
                    progress?.Fail(fault);
                    pause = progress is { IsFirstFailure: true } ? ShortestPause : pause;
                    _lastFault = fault;
                    Failed(_logger, fault, id, pause);
                }
            }

            await Task.Delay(pause, ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The {Subject} has failed, and goes on from the same event in {Pause}")]
    private static partial void Failed(ILogger logger, Exception fault, ConsumerId subject, TimeSpan pause);
}
