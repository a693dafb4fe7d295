using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Effects;

/// <summary>Who brings effects to the outside world, by the names that state machines give as destinations. Filled before the node starts.</summary>
public sealed class EffectDeliverers
{
    internal static readonly HttpClient Client = new(
        new PostRedirectHandler(new SocketsHttpHandler { AllowAutoRedirect = false, PooledConnectionLifetime = TimeSpan.FromMinutes(5) }))
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };

    private readonly SortedDictionary<string, IEffectDeliverer> _byName = new(StringComparer.Ordinal);

    internal IEnumerable<string> Names => _byName.Keys;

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

    public bool TryGet(string destination, [NotNullWhen(true)] out IEffectDeliverer? deliverer) => _byName.TryGetValue(destination, out deliverer);
}

/// <summary>A function as a deliverer.</summary>
public sealed class DelegateDeliverer(Func<EffectDelivery, CancellationToken, Task<DeliveryResult>> deliver) : IEffectDeliverer
{
    public Task<DeliveryResult> DeliverAsync(EffectDelivery delivery, CancellationToken cancellation) => deliver(delivery, cancellation);
}
