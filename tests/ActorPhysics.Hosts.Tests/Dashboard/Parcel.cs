using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Hosts.Tests.Dashboard;

public sealed record Label(string Text);
public sealed record Weigh(long Grams);
public sealed record Ship(string Carrier);
public sealed record Labelled(string Text);

public sealed class ParcelState
{
    public string Text { get; set; } = "";
    public long Grams { get; set; }
}

/// <summary>An entity with all that the dashboard shows: a state, a timer, events and owed work.</summary>
public sealed class Parcel : Entity<ParcelState>
{
    /// <summary>Calls to "slow" stay pending, and those to "closed" become dead letters.</summary>
    public static void AddCarriers(EffectDeliverers effects) => effects
        .Add("slow", (_, _) => throw new IOException("no route"))
        .Add("closed", (_, _) => Task.FromResult(DeliveryResult.Refused("out of business")));

    public void Handle(Label label)
    {
        State.Text = label.Text;
        SetTimer(label.Text, TimeSpan.FromDays(3), new Weigh(1));
        this.Record(new Labelled(label.Text));
    }

    public void Handle(Weigh weigh) => State.Grams = weigh.Grams switch
    {
        0 => throw new RefusedException("empty"),
        < 0 => throw new InvalidOperationException("broken scale"),
        _ => weigh.Grams,
    };

    public void Handle(Ship ship) => Call(ship.Carrier, ship);
}
