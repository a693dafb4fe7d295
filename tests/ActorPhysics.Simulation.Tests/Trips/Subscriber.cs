using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

internal sealed record Subscribe(string? Email, string? Phone = null) : IRequest<bool>;

[OrderedIndex(nameof(Email), IsUnique = true)]
[OrderedIndex(nameof(Phone), IsUnique = true)]
internal sealed class SubscriberState
{
    public string? Email { get; set; }

    public string? Phone { get; set; }
}

internal sealed class Subscriber : Entity<SubscriberState>
{
    public const string Name = "subscriber";

    public bool Handle(Subscribe subscribe)
    {
        State.Email = subscribe.Email;
        State.Phone = subscribe.Phone;
        return true;
    }
}
