using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Plugins;
using ActorPhysics.Client;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Platform;
using ActorPhysics.Wire.Machines;
using Akka;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Event;

namespace ActorPhysics.Akka.Leases;

/// <summary>
/// An <see cref="Lease">Akka.Coordination lease</see> on a <c>kv</c> group, with a fencing token. While the clocks' rates stay within
/// <c>protocol.lease.max-clock-drift</c>, <see cref="CheckLease"/> is false before another can acquire. Thread-safe.
/// </summary>
public sealed class PhysicsLease : Lease
{
    /// <summary>The value for Akka's <c>use-lease</c> settings.</summary>
    public const string ConfigPath = "akka.coordination.lease.actorphysics";

    internal const string DefaultGroup = "leases";

    private const double GraceShare = 0.2;

    private readonly Lock _gate = new();
    private readonly LeaseClaim _claim;
    private readonly ILoggingAdapter _log;
    private readonly SingleNodeGuard? _guard;
    private readonly ResolverAcquisition? _resolver;
    private Task _lastCall = Task.CompletedTask;
    private Holding? _holding;

    /// <summary>Called by <see cref="LeaseProvider"/>.</summary>
    /// <exception cref="PhysicsConfigurationException">The settings name no <c>kv</c> group, or their times cannot work.</exception>
    public PhysicsLease(LeaseSettings settings, ExtendedActorSystem system)
        : this(settings, ClaimOf(settings, system, out PhysicsNode? node), Logging.GetLogger(system, typeof(PhysicsLease)), ResolverAcquisition.For(settings, system))
    {
        _guard = node?.SingleNode?.AddUser();

        // Singletons and shards do not wait for their Release. If it were cut off, their successors would wait for the timeout.
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseClusterExitingDone, $"finish-lease-{settings.LeaseName}", async () =>
        {
            await Volatile.Read(ref _lastCall).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return Done.Instance;
        });
    }

    internal PhysicsLease(LeaseSettings settings, LeaseClaim claim, ILoggingAdapter log, ResolverAcquisition? resolver = null)
        : base(settings) => (_claim, _log, _resolver) = (claim, log, resolver);

    /// <summary>
    /// Null unless the lease is held. Each acquisition gets a higher token than all before it. Read it once when the work begins, send it with every
    /// write, and let the receiver refuse a token lower than one it has seen.
    /// </summary>
    public long? FencingToken => Held?.Token;

    // A conflict counts at once, before the heartbeat's task has ended the term.
    private LeaseTerm? Held => _guard?.Conflict is null ? _claim.Held : null;

    /// <summary>The lease of a cluster singleton on this member.</summary>
    /// <param name="manager">The singleton's <c>Context.Parent</c>.</param>
    public static PhysicsLease OfSingleton(ActorSystem system, IActorRef manager, string configPath = ConfigPath) => OfMember(system, $"singleton-{manager.Path}", configPath);

    /// <summary>The lease of a shard on this member.</summary>
    public static PhysicsLease OfShard(ActorSystem system, string typeName, string shardId, string configPath = ConfigPath) =>
        OfMember(system, $"shard-{typeName}-{shardId}", configPath);

    public override bool CheckLease() => Held is not null;

    /// <summary>As <see cref="Acquire(Action{Exception})"/>. For the lease of Akka's <c>lease-majority</c> resolver, which asks only once, it waits until a dead holder's time is up.</summary>
    public override Task<bool> Acquire() => _resolver?.RunAsync(limit => AcquireAsync(onLost: null, limit), () => _claim.Seen) ?? Acquire(leaseLostCallback: null);

    /// <summary>False while another holds the lease. After a holder has died, it is false for <c>heartbeat-timeout</c> from this instance's next attempt.</summary>
    /// <param name="leaseLostCallback">Called once if the lease ends without <see cref="Release"/>. While the lease is held, a new callback replaces the old.</param>
    /// <exception cref="LeaseException">The group did not answer within <c>lease-operation-timeout</c>, or refused, or another member has leases of its own.</exception>
    public override Task<bool> Acquire(Action<Exception>? leaseLostCallback) => AcquireAsync(leaseLostCallback, limit: null);

    /// <summary>False if another holds the lease. Even if it fails, this instance no longer holds it.</summary>
    /// <inheritdoc cref="Acquire(Action{Exception})" path="/exception"/>
    public override Task<bool> Release()
    {
        GiveUp();
        return EnqueueAsync("released", cancellation =>
        {
            // An acquisition may have been under way.
            GiveUp();
            return _claim.ReleaseAsync(cancellation);
        });
    }

    internal static string MissingGroup(string name) => $"leases need a kv group named '{name}': add it to actorphysics.groups, or name another in {ConfigPath}.group";

    /// <summary>Checks the settings, and connects to their contact points, before any lease is asked for.</summary>
    /// <exception cref="PhysicsConfigurationException">No lease could work with them.</exception>
    internal static void Prepare(ActorSystem system)
    {
        Config config = system.Settings.Config.GetConfig(ConfigPath);
        if (RemoteLeaseGroup.Of(system, config) is null && !NodeDefaults.HasNode(system))
        {
            throw new PhysicsConfigurationException($"{nameof(ActorPhysicsLeaseOptions)} needs ContactPoints, or a node in this actor system (WithActorPhysics and AddLeases)");
        }

        _ = ClaimOf(LeaseSettings.Create(config, leaseName: "unused", ownerName: "unused"), system, out _);
    }

    private static PhysicsLease OfMember(ActorSystem system, string name, string configPath) =>
        (PhysicsLease)LeaseProvider.Get(system).GetLease($"{system.Name}-{name}", configPath, Cluster.Get(system).SelfAddress.HostPort());

    private static (KvLeaseStore Store, ClockDriftBound Drift, PhysicsNode? Node) StoreOf(LeaseSettings settings, ActorSystem system)
    {
        (string key, TimeSpan timeout) = (LeaseKeys.Of(settings.LeaseName), settings.TimeoutSettings.OperationTimeout);
        try
        {
            if (RemoteLeaseGroup.Of(system, settings.LeaseConfig) is { } remote)
            {
                return (new KvLeaseStore(remote.FindAsync, key, timeout), remote.MaxClockDrift, null);
            }
        }
        catch (PhysicsConfigurationException wrong)
        {
            // Akka would hide the constructor's message in a TargetInvocationException, so each call fails with it instead.
            return (new KvLeaseStore(() => Task.FromException<KvClient>(wrong), key, timeout), default, null);
        }

        PhysicsNode node = system.GetActorPhysics();
        string name = settings.LeaseConfig.GetString("group", DefaultGroup);
        GroupSetting group = node.Settings.Groups.FirstOrDefault(each => each.Name == name && each.Machine == "kv")
            ?? throw new PhysicsConfigurationException($"{MissingGroup(name)}. For another cluster's group, set contact-points there");
        return (new KvLeaseStore(new KvClient(node.Client, group.Id), key, timeout), node.Settings.Options.Protocol.Lease.MaxClockDrift, node);
    }

    private static LeaseClaim ClaimOf(LeaseSettings settings, ActorSystem system, out PhysicsNode? node)
    {
        (KvLeaseStore store, ClockDriftBound drift, node) = StoreOf(settings, system);
        TimeoutSettings times = settings.TimeoutSettings;
        var claim = new LeaseClaim(store, BootClock.Read, settings.OwnerName, times.HeartbeatTimeout, drift, times.HeartbeatTimeout * GraceShare);
        return times.OperationTimeout > TimeSpan.Zero && times.HeartbeatInterval >= TimeSpan.FromMilliseconds(1) && times.HeartbeatInterval < claim.Validity
            ? claim
            : throw new PhysicsConfigurationException($"lease-operation-timeout must be positive, and heartbeat-interval at least 1 ms and below {claim.Validity}, for which a heartbeat is valid");
    }

    private Task<bool> AcquireAsync(Action<Exception>? onLost, TimeSpan? limit)
    {
        lock (_gate)
        {
            Task<bool>? call = null;
            return call = EnqueueAsync("acquired", async cancellation =>
            {
                await (_guard?.CheckAsync(cancellation) ?? ValueTask.CompletedTask).ConfigureAwait(false);
                LeaseTerm? term = await _claim.AcquireAsync(cancellation).ConfigureAwait(false);
                if (term is null)
                {
                    return false;
                }

                lock (_gate)
                {
                    Hold(term, call!, onLost);
                    return true;
                }
            }, limit);
        }
    }

    private void Hold(LeaseTerm term, Task acquired, Action<Exception>? onLost)
    {
        // Its loss may have been reported already, and this callback would never be called.
        if (term.Remaining == TimeSpan.Zero)
        {
            throw new LeaseException("it ended meanwhile");
        }

        if (_holding?.Term != term)
        {
            Holding holding = _holding = new Holding(term);
            _ = Task.Run(() => KeepAsync(holding));
        }

        _holding.Listener = onLost is null ? _holding.Listener : (acquired, onLost);
    }

    private void GiveUp()
    {
        lock (_gate)
        {
            _holding?.Listener = null;
            _holding?.Term.End();
        }
    }

    /// <summary>Renews the term until it is over. A late timer can lose the lease or delay the callback, but cannot lengthen the term.</summary>
    private async Task KeepAsync(Holding holding)
    {
        Task renewal = Task.CompletedTask;
        string reason = "it was not renewed in time.";
        Exception? trouble = null;
        TimeSpan interval = Settings.TimeoutSettings.HeartbeatInterval;
        while (holding.Term.Remaining is { Ticks: > 0 } remaining)
        {
            CancellationToken nextConflict = _guard?.WatchForConflict() ?? CancellationToken.None;
            if (_guard?.Conflict is { } conflict)
            {
                holding.Term.End();
                (reason, trouble) = (conflict, null);
                break;
            }

            await Task.Delay(remaining < interval ? remaining + TimeSpan.FromMilliseconds(1) : interval, nextConflict).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (renewal.IsCompleted && _claim.Held == holding.Term)
            {
                trouble = renewal.Exception?.InnerException;
                renewal = EnqueueAsync("renewed", async cancellation =>
                {
                    await _claim.RenewAsync(cancellation).ConfigureAwait(false);
                    return true;
                });
            }
        }

        await ReportLossAsync(holding, reason, trouble).ConfigureAwait(false);
        await renewal.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ReportLossAsync(Holding holding, string reason, Exception? trouble)
    {
        (Task Acquired, Action<Exception> OnLost)? listener;
        lock (_gate)
        {
            listener = holding.Listener;
        }

        try
        {
            // Akka's contract: no callback before the task of its Acquire has completed.
            await (listener?.Acquired ?? Task.CompletedTask).ConfigureAwait(false);
            listener?.OnLost(new LeaseException($"The lease '{Settings.LeaseName}' is lost: {reason}", trouble));
        }
        catch (Exception failure)
        {
            _log.Error(failure, "The callback for the loss of the lease '{0}' failed", Settings.LeaseName);
        }
    }

    /// <summary>Runs calls one at a time, in the order in which they were made. The timeout includes the wait.</summary>
    /// <param name="limit">Shortens the timeout.</param>
    private Task<bool> EnqueueAsync(string verb, Func<CancellationToken, Task<bool>> call, TimeSpan? limit = null)
    {
        TimeSpan timeout = limit < Settings.TimeoutSettings.OperationTimeout ? limit.Value : Settings.TimeoutSettings.OperationTimeout;
        lock (_gate)
        {
            Task<bool> result = RunAfterAsync(_lastCall);
            _lastCall = result;
            return result;
        }

        async Task<bool> RunAfterAsync(Task previous)
        {
            using var deadline = new CancellationTokenSource(timeout);
            await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
            try
            {
                return await call(deadline.Token).ConfigureAwait(false);
            }
            catch (Exception failure)
            {
                string what = $"The lease '{Settings.LeaseName}' could not be {verb}";
                throw failure is OperationCanceledException or RequestTimedOutException or OutcomeUnknownException
                    ? new LeaseTimeoutException($"{what}: no quorum of its group answered within {timeout}.", failure)
                    : failure is LeaseTimeoutException ? new LeaseTimeoutException($"{what}: {failure.Message}", failure)
                    : new LeaseException($"{what}: {failure.Message}", failure);
            }
        }
    }

    private sealed class Holding(LeaseTerm term)
    {
        public LeaseTerm Term => term;

        public (Task Acquired, Action<Exception> OnLost)? Listener { get; set; }
    }
}
