using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Access;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Http.Dashboard;

/// <summary>What somebody who was admitted to the dashboard may see. Each refusal is a reason in words, or null if there is none.</summary>
/// <param name="Roles">Null if no roles limit the viewer.</param>
/// <param name="EntitiesWithheld">Why the way in which the page is served does not show entities to this viewer, whatever the roles say.</param>
internal sealed record Viewer(AccessPolicy? Roles, string? EntitiesWithheld)
{
    /// <summary>Covers the counts and rates of entity types.</summary>
    public string? FiguresRefusal => Roles?.Require(AccessRole.Read, EntityEnvelope.Name);

    /// <summary>Covers ids, states, timers, owed work and events.</summary>
    public string? EntitiesRefusal => FiguresRefusal ?? EntitiesWithheld;

    /// <summary>Covers what <c>actorphysics outbox</c> shows of the entities' shards.</summary>
    public string? OutboxRefusal => Roles?.Require(AccessRole.Admin, EntityEnvelope.Name);

    /// <summary>Covers what <c>actorphysics waiting</c> shows, which includes the requests of all groups.</summary>
    public string? WaitingRefusal => Roles?.Require(AccessRole.Admin) ?? EntitiesRefusal;
}
