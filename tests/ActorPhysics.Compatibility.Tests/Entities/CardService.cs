using System.Collections.Concurrent;
using ActorPhysics.Effects;
using ActorPhysics.Entities;

namespace ActorPhysics.Compatibility.Tests.Entities;

/// <summary>The other system that an <see cref="Office"/> calls.</summary>
internal sealed class CardService
{
    public const string Destination = "cards";

    /// <summary>The idempotency key of each card's last attempt.</summary>
    public ConcurrentDictionary<string, string> Keys { get; } = [];

    public EffectDeliverers AddTo(EffectDeliverers effects) => effects.AddService<Charge, string>(Destination, (charge, key, _) =>
    {
        Keys[charge.Card] = key;
        return charge.Card switch
        {
            "stolen" => throw new RefusedException("declined"),
            "visa" or "gift" when Office.IsClosed => throw new IOException("no route"),
            _ => Task.FromResult($"paid {charge.Cents} {charge.Day} {charge.Coupon?.Code}".TrimEnd()),
        };
    });
}
