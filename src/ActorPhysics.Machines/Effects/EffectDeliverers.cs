using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Machines.Effects;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Effects;

/// <summary>Who brings effects to the outside world, by the names that state machines give as destinations. Filled before the node starts.</summary>
public sealed class EffectDeliverers
{
    [Experimental("APINTERNAL")]
    public static readonly HttpClient Client = new(
        new PostRedirectHandler(new SocketsHttpHandler { AllowAutoRedirect = false, PooledConnectionLifetime = TimeSpan.FromMinutes(5) }))
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };

    private readonly SortedDictionary<string, IEffectDeliverer> _byName = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, DestinationPolicy> _policies = new(StringComparer.Ordinal);

    [Experimental("APINTERNAL")]
    public IEnumerable<string> Names => _byName.Keys;

    [Experimental("APINTERNAL")]
    public IReadOnlyDictionary<string, DestinationPolicy> Policies => _policies;

    /// <exception cref="ArgumentException">The name is taken.</exception>
    public EffectDeliverers Add(string destination, IEffectDeliverer deliverer)
    {
        ArgumentException.ThrowIfNullOrEmpty(destination);
        ArgumentNullException.ThrowIfNull(deliverer);
        _byName.Add(destination, deliverer);
        return this;
    }

    /// <summary>Adds a function as a deliverer; see <see cref="IEffectDeliverer.DeliverAsync"/>.</summary>
    /// <exception cref="ArgumentException">The name is taken.</exception>
    public EffectDeliverers Add(string destination, Func<EffectDelivery, CancellationToken, Task<DeliveryResult>> deliver) =>
        Add(destination, new DelegateDeliverer(deliver));

    /// <summary>Adds a web service that effects are posted to, by a client without credentials; see <see cref="HttpEffectDeliverer"/>.</summary>
    /// <exception cref="ArgumentException">The name is taken.</exception>
    public EffectDeliverers AddWebService(string destination, Uri address) => Add(destination, new HttpEffectDeliverer(Client, address));

    /// <summary>Sets the policy of a destination, or of the queue <c>$timers</c> or <c>$entity</c>. It replaces an earlier one.</summary>
    /// <remarks>A value in the setting <c>effects.policies</c> takes precedence, so that an operator can change it without a new build.</remarks>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public EffectDeliverers SetPolicy(string destination, DestinationPolicy policy)
    {
        ArgumentException.ThrowIfNullOrEmpty(destination);
        ArgumentNullException.ThrowIfNull(policy);
        if ((DestinationPolicy.MistakeInName(destination) ?? policy.FindMistake()) is { } mistake)
        {
            throw new ArgumentException($"The policy of '{destination}' is wrong: {mistake}.", nameof(policy));
        }

        if (policy.MaxRunningPerKey is not null && OwedQueues.IsOfEntities(destination))
        {
            throw new ArgumentException($"{nameof(policy.MaxRunningPerKey)} limits only calls, and '{destination}' has none.", nameof(policy));
        }

        _policies[destination] = policy;
        return this;
    }

    public bool TryGet(string destination, [NotNullWhen(true)] out IEffectDeliverer? deliverer) => _byName.TryGetValue(destination, out deliverer);
}

/// <summary>A function as a deliverer.</summary>
[Experimental("APINTERNAL")]
public sealed class DelegateDeliverer(Func<EffectDelivery, CancellationToken, Task<DeliveryResult>> deliver) : IEffectDeliverer
{
    public Task<DeliveryResult> DeliverAsync(EffectDelivery delivery, CancellationToken cancellation) => deliver(delivery, cancellation);
}
