namespace ActorPhysics.Samples.Fulfilment;

public sealed record Register(string Name, string Email);

/// <summary>Is refused if the customer is not registered.</summary>
public sealed record GetProfile : IRequest<Profile>;

public sealed record Profile(string Name, string Email);

/// <summary>Erases the name and the address, and keeps an anonymous customer. Orders hold only the customer's id, so they stay.</summary>
public sealed record Forget;

/// <summary>An event of a customer.</summary>
public sealed record Registered(string Name, string Email);
