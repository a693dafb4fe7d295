namespace ActorPhysics.Samples.Fulfilment;

/// <summary>Guards every handler. Timers, messages and answers carry the tenant of the request that caused them, so they are checked too.</summary>
internal sealed class TenantFilter : IEntityFilter
{
    public ValueTask InvokeAsync(EntityInvocation call, Func<ValueTask> handle) =>
        Tenant.OwnerOf(call.Id) == Tenant.Current ? handle() : throw new RefusedException("That belongs to another tenant.");
}
