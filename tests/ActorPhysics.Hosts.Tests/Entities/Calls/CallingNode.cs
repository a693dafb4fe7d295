using System.Collections.Concurrent;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities.Shop;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

public sealed record Order(string Id, string Script) : IRequest<string>;

public sealed record Notice(string Id, string Script);

/// <summary>One node, whose entities call a <see cref="ScriptedProvider"/> through the destination that a test gives each of them.</summary>
public sealed class CallingNode : IAsyncLifetime
{
    public const string Destination = "provider";

    /// <summary>A destination whose policy says that a proxy retries. Orders go there if the request value <see cref="Via"/> names it.</summary>
    public const string Proxy = "proxy";

    public const string Via = "via";

    private readonly ConcurrentDictionary<string, IEffectDeliverer> _deliverers = [];
    private HostCluster _cluster = null!;

    internal ScriptedProvider Provider { get; } = new();

    public async Task InitializeAsync()
    {
        _cluster = await new HostCluster(Host.Standalone, nodes: 1, "effects { max-attempts = 3, min-backoff = 10 ms, timeout = 5 m }")
        {
            Machines = (_, machines) => machines.AddEntity<Caller>("caller"),
            Effects = (_, effects) => effects.Add(Destination, DeliverAsync).Add(Proxy, DeliverAsync)
                .SetPolicy(Destination, new() { ProxyRetries = false }),
        }.StartAsync();
        await _cluster.UntilEntitiesAreCurrentAsync();

        Task<DeliveryResult> DeliverAsync(EffectDelivery delivery, CancellationToken cancellation) =>
            _deliverers[RequestValues.Get("test")!].DeliverAsync(delivery, cancellation);
    }

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        Provider.Dispose();
    }

    public static FormattableString PathOf(Order order) => $"{order.Id}/{order.Script}";

    /// <summary>Returns what the entity heard, and the key of each request that reached the provider.</summary>
    public Task<(string Heard, string[] Keys)> CallAsync(string script, HttpService<Order> service) =>
        CallAsync(script, effects => effects.AddHttpService<Order, string>(Destination, service));

    /// <param name="notifiesFirst">Whether a <see cref="Notice"/> with the same script goes before the order.</param>
    public async Task<(string Heard, string[] Keys)> CallAsync(string script, Action<EffectDeliverers> register, bool notifiesFirst = false)
    {
        string id = $"{Guid.NewGuid():N}";
        var effects = new EffectDeliverers();
        register(effects);
        Assert.True(effects.TryGet(Destination, out IEffectDeliverer? deliverer));
        _deliverers[id] = deliverer;

        using IDisposable test = RequestValues.Set("test", id);
        EntityClient entities = _cluster.EntitiesOf(1);
        await entities.Get<Caller>(id).AskAsync(new Begin(script, notifiesFirst));
        CallerState state = await entities.States<CallerState>().WaitUntilAsync(id, each => each.Heard != "").WaitAsync(Customers.Patience);
        return (state.Heard, Provider.KeysOf($"/{id}/{script}"));
    }

    public sealed record Begin(string Script, bool NotifiesFirst);

    public sealed class CallerState
    {
        public string Heard { get; set; } = "";
    }

    public sealed class Caller : Entity<CallerState>
    {
        public void Handle(Begin begin)
        {
            if (begin.NotifiesFirst)
            {
                Call(Destination, new Notice(Id, begin.Script));
            }

            Call(RequestValues.Get(Via) ?? Destination, new Order(Id, begin.Script));
        }

        public void Handle(Answer<Order, string> answer) => State.Heard = answer switch
        {
            { Failure: null } => "done",
            { IsInDoubt: true } => $"in doubt {answer.Status}".TrimEnd(),
            _ => $"refused {answer.Status}".TrimEnd(),
        };
    }
}
