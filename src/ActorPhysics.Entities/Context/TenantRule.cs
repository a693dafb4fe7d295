namespace ActorPhysics.Entities.Context;

/// <summary>Says which request value is the tenant. Stored keys are made from that, so a change here lets repeats take effect twice.</summary>
/// <param name="Name">The declared name; null if the application has declared that it has no tenants.</param>
internal sealed record TenantRule(bool IsDeclared, string? Name)
{
    public static TenantRule ByConvention { get; } = new(IsDeclared: false, Name: null);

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
