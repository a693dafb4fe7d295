namespace ActorPhysics.Entities.Context;

/// <summary>Refuses a client's call to an entity of another tenant. Messages are checked when they are sent.</summary>
internal sealed class TenantFilter(TenantRule tenants) : IEntityFilter
{
    public ValueTask InvokeAsync(EntityInvocation invocation, Func<ValueTask> handle)
    {
        if (invocation is { IsFromClient: true, IsSharedByTenants: false })
        {
            tenants.RequireOwn(invocation.Type, invocation.Id, RequestValues.All);
        }

        return handle();
    }
}
