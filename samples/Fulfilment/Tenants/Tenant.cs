namespace ActorPhysics.Samples.Fulfilment;

/// <summary>The tenant travels as a request value, and each entity's id begins with the tenant that owns it.</summary>
internal static class Tenant
{
    private const string ValueName = "tenant";

    public static string Current => RequestValues.Get(ValueName) ?? throw new RefusedException("The request names no tenant.");

    public static string ShopId => IdOf("shop");

    public static IDisposable Enter(string tenant) => RequestValues.Set(ValueName, tenant);

    /// <summary>The id of the current tenant's entity of that name.</summary>
    public static string IdOf(string name) => $"{Current}:{name}";

    public static string OwnerOf(string id) => id.Split(':')[0];
}
