namespace ActorPhysics.Entities.Context;

/// <summary>Says which request value is the tenant. Stored keys are made from that, so a change here lets repeats take effect twice.</summary>
/// <param name="Name">The declared name; null if the application has declared that it has no tenants.</param>
/// <param name="Separator">Ends the tenant in an entity's id; null if ids name no tenant.</param>
internal sealed record TenantRule(bool IsDeclared, string? Name, char? Separator = null)
{
    private const string HowToShare = "If all tenants share such entities, put [SharedByTenants] on their class.";

    public static TenantRule ByConvention { get; } = new(IsDeclared: false, Name: null);

    /// <summary>Whether each entity belongs to the tenant with which its id begins.</summary>
    public bool KeepsApart => Name is not null && Separator is not null;

    /// <summary>
    /// A tenant whose name holds the separator owns nothing, so it cannot pass for a part of another.
    /// </summary>
    public string OwnerOf(string id) => id.Split(Separator!.Value, 2)[0];

    /// <exception cref="RefusedException">A client with these values may not call the entity.</exception>
    public void RequireOwn(string type, string id, IReadOnlyDictionary<string, string> values)
    {
        if (!KeepsApart)
        {
            return;
        }

        string tenant = TenantIn(values) ?? throw new RefusedException(
            $"'{type}/{id}' belongs to a tenant, and the call has none. Set it by RequestValues.Set(\"{Name}\", "
                + $"tenant). {HowToShare}");
        if (tenant.Contains(Separator!.Value, StringComparison.Ordinal))
        {
            throw new RefusedException(
                $"The tenant '{tenant}' has a '{Separator}' in its name, which ends the tenant in an id. "
                    + "Pass another separator to UseTenantValue.");
        }

        if (OwnerOf(id) != tenant)
        {
            throw new RefusedException(
                $"'{type}/{id}' belongs to another tenant. The ids of this one begin with '{tenant}{Separator}'. "
                    + HowToShare);
        }
    }

    /// <summary>
    /// A handler reaches its own entity's tenant and that of its request values. Work without a tenant reaches all
    /// tenants, unless it runs in an entity of one.
    /// </summary>
    /// <param name="senderId">Null if the sender is shared by tenants.</param>
    /// <exception cref="RefusedException">The running handler may not send to the entity.</exception>
    public void RequireReach(string? senderId, string type, string id)
    {
        string owner = OwnerOf(id);
        string? tenant = TenantIn(RequestValues.All);
        bool isOfNoTenant = tenant is null && senderId?.Contains(Separator!.Value, StringComparison.Ordinal) != true;
        if (!isOfNoTenant && owner != tenant && (senderId is null || owner != OwnerOf(senderId)))
        {
            throw new RefusedException(
                $"'{type}/{id}' belongs to another tenant. To reach it on purpose, send within "
                + $"using (RequestValues.Set(\"{Name}\", \"{owner}\")). {HowToShare}");
        }
    }

    /// <summary>Null if the request has no tenant.</summary>
    public string? TenantIn(IReadOnlyDictionary<string, string> values)
    {
        if (IsDeclared)
        {
            return Name is not null && values.GetValueOrDefault(Name) is { Length: > 0 } tenant ? tenant : null;
        }

        // An id outlasts a name that stands beside it.
        return Find(values, "tenantid") ?? Find(values, "tenant");
    }

    private static string? Find(IReadOnlyDictionary<string, string> values, string letters) => values
        .Where(each => each.Value.Length > 0)
        .FirstOrDefault(each => letters.Equals(string.Concat(each.Key.Where(char.IsLetterOrDigit)), StringComparison.OrdinalIgnoreCase))
        .Value;
}
