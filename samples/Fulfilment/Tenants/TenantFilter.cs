namespace ActorPhysics.Samples.Fulfilment;

/// <summary>Guards every handler on the nodes, and every read in the front end.</summary>
internal sealed class TenantFilter : IEntityFilter, IEntityReadFilter
{
    /// <summary>Timers, messages and answers carry the tenant of the request that caused them, so they are checked too.</summary>
    public ValueTask InvokeAsync(EntityInvocation call, Func<ValueTask> handle)
    {
        if (Tenant.OwnerOf(call.Id) != Tenant.Current)
        {
            throw new RefusedException("That belongs to another tenant.");
        }

        return handle();
    }

    public ValueTask<bool> AllowsAsync(EntityRead read, CancellationToken cancellation) => new(Tenant.OwnerOf(read.Id) == Tenant.Current);
}
