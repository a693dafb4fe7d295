using System.Collections.Concurrent;
using ActorPhysics.Effects;
using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Bookkeeping;

/// <param name="Name">Says which piece of work this is, in the application's terms.</param>
/// <param name="At">A time stamp, which must not change the key of repeated work.</param>
public sealed record Charge(string Name, DateTimeOffset? At = null) : IRequest<string>;

public sealed record Announce(string Charge);

/// <summary>A payment provider that outlives all clusters. It answers a key that it knows with the name of the first charge under that key.</summary>
internal sealed class Provider
{
    public const string Cards = "cards";

    /// <summary>Its calls take a while, so that backups, splits and kills meet logged attempts that run.</summary>
    public const string Transfers = "transfers";

    /// <summary>Its calls have keys of their own, by which the operator drops those that were charged.</summary>
    public const string Meters = "meters";

    private static readonly TimeSpan TransferTime = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<string, string> _chargeByKey = [];
    private readonly ConcurrentQueue<(int Cluster, Attempt Attempt)> _attempts = [];

    public Attempt[] Attempts => [.. _attempts.Select(each => each.Attempt)];

    public string[] ChargesFrom(int cluster) => [.. _attempts.Where(each => each.Cluster == cluster).Select(each => each.Attempt.Charge)];

    public void Serve(int cluster, EffectDeliverers effects) => effects
        .AddService<Announce>(Cards, (_, _, _) => Task.CompletedTask)
        .AddService<Charge, string>(Cards, (charge, key, _) => Task.FromResult(Take(cluster, charge, key)))
        .AddService<Charge, string>(Meters, (charge, key, _) => Task.FromResult(Take(cluster, charge, key)))
        .AddService<Charge, string>(Transfers, async (charge, call) =>
        {
            string first = Take(cluster, charge, call.IdempotencyKey);
            await Task.Delay(TransferTime, call.Cancellation);
            return first;
        })
        .SetPolicy(Transfers, new DestinationPolicy { LogsAttempts = true, MaxRunningPerKey = 2 });

    private string Take(int cluster, Charge charge, string key)
    {
        _attempts.Enqueue((cluster, new Attempt(key, charge.Name)));
        return _chargeByKey.GetOrAdd(key, charge.Name);
    }
}
