using ActorPhysics.Akka.Testing.InMemory;
using ActorPhysics.Effects;
using ActorPhysics.Entities.Events;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace ActorPhysics.Akka.Testing;

/// <summary>Runs an application's node inside a test, such as one with <c>WebApplicationFactory</c>. See docs/guide/entities-testing.md.</summary>
public static class InMemoryExtensions
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Makes the node of <c>WithActorPhysics</c> a single one that starts empty and uses no file or port, whatever the application configures.
    /// Call it after <c>AddAkka</c>. A second call only changes the clock.
    /// </summary>
    /// <param name="time">
    /// The time of day for entities and their timers. It becomes the application's <see cref="TimeProvider"/> too. By default it is the registered
    /// one, or else the system's. Time-outs run in real time.
    /// </param>
    /// <exception cref="InvalidOperationException"><c>AddAkka</c> has not been called.</exception>
    public static IServiceCollection UseActorPhysicsInMemory(this IServiceCollection services, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (!services.Any(service => service.ServiceType == typeof(InMemoryNode)))
        {
            Func<IServiceProvider, object> configure =
                services.LastOrDefault(service => service.ServiceType == typeof(AkkaConfigurationBuilder))?.ImplementationFactory
                ?? throw new InvalidOperationException(
                    "Call UseActorPhysicsInMemory after AddAkka. If the application has a Startup class, call it in ConfigureTestServices.");
            services.AddSingleton<InMemoryNode>().AddSingleton<IProjectionGuard, RealSystems>();
            services.RemoveAll<AkkaConfigurationBuilder>().AddSingleton(provider =>
                provider.GetRequiredService<InMemoryNode>().Configure(() => (AkkaConfigurationBuilder)configure(provider)));
        }

        if (time is null)
        {
            return services;
        }

        if (!services.Any(service => service.ServiceType == typeof(TimeProvider) && !service.IsKeyedService))
        {
            services.AddSingleton<ParityCheck.ClockOfTestOnly>();
        }

        return services.RemoveAll<TimeProvider>().AddSingleton(time);
    }

    /// <summary>
    /// Fails the start of the node of <see cref="UseActorPhysicsInMemory"/> if the test supplies what the application would lack on a real node,
    /// such as a destination. Without this call, that is logged as a warning.
    /// </summary>
    public static IServiceCollection RequireNodeParity(this IServiceCollection services) => services.AddSingleton<ParityCheck.Required>();

    /// <summary>
    /// Gives the node of <see cref="UseActorPhysicsInMemory"/> stand-ins. Each replaces the application's whole destination of that name, but keeps
    /// its policy unless one is set here. A later call goes before an earlier one.
    /// </summary>
    public static IServiceCollection ReplaceDestinations(this IServiceCollection services, Action<EffectDeliverers> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        var standIns = new EffectDeliverers();
        configure(standIns);
        return services.AddSingleton(new StandIns(standIns));
    }

    /// <summary>
    /// Lets the node of <see cref="UseActorPhysicsInMemory"/> call these destinations of the application, and run
    /// these SQL projections on their databases. Any other fails the test, unless it has a stand-in.
    /// </summary>
    public static IServiceCollection AllowRealSystems(
        this IServiceCollection services, params IEnumerable<string> names) =>
        services.AddSingleton(new AllowedSystems([.. names]));

    /// <summary>
    /// Says for how long, in real time, a call's function must wait without running any code before <see cref="AdvanceTimeAsync"/> goes on past it.
    /// The default is a third of that method's timeout, so 10 seconds.
    /// </summary>
    public static IServiceCollection AssumeCallsHangAfter(this IServiceCollection services, TimeSpan silence)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(silence, TimeSpan.Zero);
        return services.AddSingleton(new HangLimit(silence));
    }

    /// <summary>
    /// Moves the test's clock on. It stops at each timer, deadline and retry on the way, and waits there as <see cref="WaitForOwedWorkAsync"/> does.
    /// It goes on past a call that hangs, whose attempts then time out on the test's clock; see <see cref="AssumeCallsHangAfter"/>.
    /// </summary>
    /// <param name="advance">Moves the clock of <see cref="UseActorPhysicsInMemory"/>, as <c>FakeTimeProvider.Advance</c> does.</param>
    /// <param name="allowFailures">Returns the failures. Otherwise the first one throws, and the time stays there.</param>
    /// <param name="timeout">For each stop, in real time; 30 seconds by default.</param>
    /// <inheritdoc cref="WaitForOwedWorkAsync"/>
    public static async Task<IReadOnlyList<WorkFailure>> AdvanceTimeAsync(
        this IServiceProvider services,
        TimeSpan time,
        Action<TimeSpan> advance,
        bool allowFailures = false,
        TimeSpan? timeout = null,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(advance);
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        if (services.GetService<InMemoryNode>() is not { } node || services.GetService<TimeProvider>() is not { } clock)
        {
            throw new InvalidOperationException("AdvanceTimeAsync needs services.UseActorPhysicsInMemory(time).");
        }

        var wait = new OwedWorkWait(node, services, timeout ?? DefaultTimeout) { PassesHungCalls = true };
        List<WorkFailure> failures = [];
        for (DateTimeOffset end = clock.GetUtcNow() + time; ;)
        {
            await wait.RunAsync(cancellation).ConfigureAwait(false);
            failures.AddRange(node.TakeFailures());
            if (!allowFailures && failures.Count > 0)
            {
                throw new OwedWorkException(failures);
            }

            DateTimeOffset now = clock.GetUtcNow();
            if (now >= end)
            {
                return failures;
            }

            long dueMs = (long)wait.NextDue;
            DateTimeOffset stop = dueMs <= end.ToUnixTimeMilliseconds() ? DateTimeOffset.FromUnixTimeMilliseconds(dueMs) : end;
            advance(stop > now ? stop - now : TimeSpan.Zero);
            if (clock.GetUtcNow() < stop)
            {
                throw new ArgumentException("It does not move the clock that was given to UseActorPhysicsInMemory.", nameof(advance));
            }
        }
    }

    /// <summary>
    /// Waits until no timer, message, call, answer or transaction is under way or due by the present time of day. Work that waits for a later time,
    /// such as a retry, does not count.
    /// </summary>
    /// <param name="services">Those of a started application that has called <see cref="UseActorPhysicsInMemory"/>.</param>
    /// <param name="allowFailures">Returns the failures instead of throwing.</param>
    /// <param name="timeout">In real time; 30 seconds by default.</param>
    /// <returns>The failed attempts and the dead letters since the last wait, oldest first.</returns>
    /// <exception cref="OwedWorkException">There are such failures, and they are not allowed.</exception>
    /// <exception cref="TimeoutException">The message lists what is still owed.</exception>
    /// <exception cref="InvalidOperationException">The node is not in memory.</exception>
    public static async Task<IReadOnlyList<WorkFailure>> WaitForOwedWorkAsync(
        this IServiceProvider services, bool allowFailures = false, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(services);
        InMemoryNode node = services.GetService<InMemoryNode>()
            ?? throw new InvalidOperationException("WaitForOwedWorkAsync needs services.UseActorPhysicsInMemory().");
        await new OwedWorkWait(node, services, timeout ?? DefaultTimeout).RunAsync(cancellation).ConfigureAwait(false);
        IReadOnlyList<WorkFailure> failures = node.TakeFailures();
        return allowFailures || failures.Count == 0 ? failures : throw new OwedWorkException(failures);
    }
}
