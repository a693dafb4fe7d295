using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using ActorPhysics.Akka.Plugins;
using ActorPhysics.Client;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Configuration.Binding;
using ActorPhysics.Wire.Machines;
using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;

namespace ActorPhysics.Akka.Leases;

/// <summary>The group of the leases in a cluster that is reached through contact points. Thread-safe.</summary>
internal sealed class RemoteLeaseGroup
{
    // Each shard has a lease, and all share one client. Akka gives a lease its settings, but not their path.
    private static readonly ConditionalWeakTable<ActorSystem, ConcurrentDictionary<string, Lazy<RemoteLeaseGroup?>>> BySettings = [];
    private static readonly string[] Keys = ["contact-points", "tls", "group", "max-clock-drift"];
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);

    private readonly ActorPhysicsClient _client;
    private readonly string _name;
    private readonly Lock _gate = new();
    private Task<KvClient> _found;

    private RemoteLeaseGroup(ActorSystem system, ClientOptions options, ClientSection section)
    {
        MaxClockDrift = section.Get("max-clock-drift", key => UnitText.TryParseRate(section.Text(key) ?? "1 %", out decimal ppm) && ppm is >= 0 and <= 500_000
            ? new ClockDriftBound((uint)Math.Ceiling(ppm))
            : throw new FormatException("must be from 0 ppm to 50 %"));
        (_client, _name) = (new ActorPhysicsClient(new ClientCore(options)), section.Text("group") ?? PhysicsLease.DefaultGroup);
        _found = SearchAsync();
        _ = CloseAfterAsync(system.WhenTerminated);
    }

    public ClockDriftBound MaxClockDrift { get; }

    public ClusterProbe Probe => new(_client, $"the lease group '{_name}'", group => group == _name, new KvLeaseStore(FindAsync, LeaseKeys.Of(""), StatusTimeout).ReadAsync);

    /// <exception cref="Configuration.PhysicsConfigurationException">The settings of one of them are wrong.</exception>
    public static IEnumerable<RemoteLeaseGroup> InUse(ActorSystem system) => BySettings.GetOrCreateValue(system).Values.Select(group => group.Value).OfType<RemoteLeaseGroup>();

    /// <returns>Null if the lease has no contact points.</returns>
    public static RemoteLeaseGroup? Of(ActorSystem system, Config lease)
    {
        var section = new ClientSection(PhysicsLease.ConfigPath, lease);
        return BySettings.GetOrCreateValue(system).GetOrAdd(
            string.Join('\n', Keys.Select(lease.GetValue)),
            new Lazy<RemoteLeaseGroup?>(() => section.ReadClient("akka-lease") is { } options ? new RemoteLeaseGroup(system, options, section) : null)).Value;
    }

    /// <summary>Callers share one search for the group's id, and a failed search is repeated for the next caller.</summary>
    public Task<KvClient> FindAsync()
    {
        lock (_gate)
        {
            return _found = _found.IsFaulted || _found.IsCanceled ? SearchAsync() : _found;
        }
    }

    private async Task<KvClient> SearchAsync()
    {
        List<NodeReport> nodes = await _client.SurveyAsync(StatusTimeout, CancellationToken.None).ConfigureAwait(false);
        if (nodes.SelectMany(node => node.Status?.Groups ?? []).FirstOrDefault(group => group.Name == _name) is { } found)
        {
            return new KvClient(_client, found.Group);
        }

        throw nodes.TrueForAll(node => node.Status is not null)
            ? new LeaseException(PhysicsLease.MissingGroup(_name))
            : new LeaseTimeoutException($"no node with a group '{_name}' answers. {string.Join(' ', nodes.Select(node => node.Trouble))}");
    }

    private async Task CloseAfterAsync(Task terminated)
    {
        await terminated.ConfigureAwait(false);
        await _client.DisposeAsync().ConfigureAwait(false);
    }
}
