using System.Security.Claims;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace ActorPhysics.Entities.Http.Idempotency;

/// <summary>Whom an idempotency key belongs to. Stored keys are made from it, so a change here lets repeats take effect twice.</summary>
/// <param name="Text">Empty for an anonymous caller.</param>
/// <param name="IsFromApplication">Whether <see cref="EntityHttpOptions.CallerOf"/> gave it.</param>
internal sealed record CallerIdentity(string Text, bool IsFromApplication)
{
    // Claim types go by their last segment, in upper case and without punctuation.
    private static readonly string[] ObjectIds = ["OID", "OBJECTIDENTIFIER"];
    private static readonly string[] Subjects = ["NAMEIDENTIFIER", "SUB", .. ObjectIds, "PRIMARYSID", "USERID", "UID", "ID"];
    private static readonly string[] Names = ["NAME", "UNIQUENAME", "USERNAME", "PREFERREDUSERNAME", "UPN", "EMAIL", "EMAILADDRESS"];
    private static readonly string[] Clients = ["CLIENTID", "AZP", "APPID", "CID"];
    private static readonly string[] Tenants = ["TID", "TENANT", "TENANTID", "ORG", "ORGID", "ORGANIZATION", "ORGANIZATIONID"];
    private static readonly string[] Realms = ["ISS", "IDP", .. Tenants];

    // A claim with such a word in its type may name a tenant, or only describe one.
    private static readonly string[] TenantWords = ["TENANT", "COMPANY", "ORGANIZATION", "ORGANISATION", "WORKSPACE", "CUSTOMER"];

    // They describe a token or its rights, and may change when it is renewed.
    private static readonly string[] TokenDetails =
    [
        "EXP", "IAT", "NBF", "JTI", "AUD", "NONCE", "CNF", "VER", "TYP", "AUTHTIME", "AUTHENTICATIONINSTANT", "EXPIRATION", "ACR", "AMR",
        "ATHASH", "CHASH", "UTI", "AIO", "RH", "SCOPE", "SCP", "ROLE", "ROLES", "PERMISSIONS",
    ];

    // They change when a certificate is renewed, while its distinguished name stays.
    private static readonly string[] CertificateDetails = ["THUMBPRINT", "SERIALNUMBER"];

    /// <summary>The claims that may tell two callers apart, or may differ in every token. Beside a subject, only those about a tenant.</summary>
    public string UnknownClaims { get; private init; } = "";

    /// <summary>The part of <see cref="Text"/> that any token of the caller has. Two callers with the same core may be one.</summary>
    public string Core { get; private init; } = Text;

    public bool IsAnonymous => Text.Length == 0;

    /// <exception cref="EntityException">The caller is signed in, and cannot be told from others.</exception>
    public static CallerIdentity Of(HttpContext http) => Of(http.User, NameByApplication(http));

    /// <summary>What <see cref="EntityHttpOptions.CallerOf"/> says; null if that is not set.</summary>
    public static string? NameByApplication(HttpContext http) =>
        http.RequestServices?.GetService<IOptions<EntityHttpOptions>>()?.Value.CallerOf is { } callerOf
            ? callerOf(http) ?? ""
            : null;

    /// <inheritdoc cref="Of(HttpContext)"/>
    public static CallerIdentity Of(ClaimsPrincipal user, string? nameByApplication)
    {
        string text = nameByApplication ?? TextOf(user);
        if (text.Length == 0 && user.Identities.Any(identity => identity.IsAuthenticated))
        {
            throw new EntityException(
                EntityFailure.InvalidRequest,
                "The Idempotency-Key is refused, because nothing tells this signed-in caller from others. See EntityHttpOptions.CallerOf.");
        }

        return nameByApplication is null && text.Length > 0
            ? new CallerIdentity(text, IsFromApplication: false)
            {
                UnknownClaims = UnknownClaimsOf(user),
                Core = CoreOf(user),
            }
            : new CallerIdentity(text, IsFromApplication: nameByApplication is not null);
    }

    public byte[] HashWith(params string[] parts) => Hash([Text, .. parts]);

    public byte[] HashOfCore() => Hash([Core, UnknownClaims]);

    private static byte[] Hash(string[] parts) => SHA256.HashData(Encoding.UTF8.GetBytes(Join(parts)));

    /// <summary>Null unless the user has signed in with a claim that names a tenant.</summary>
    public static string? TenantOf(ClaimsPrincipal user) =>
        user.Identity is { IsAuthenticated: true } ? user.FindFirst(static claim => Is(claim, Tenants))?.Value : null;

    private static string TextOf(ClaimsPrincipal user)
    {
        Claim[] naming = [.. user.Identities.SelectMany(NamingClaimsOf)];
        IEnumerable<Claim> all = naming is [] ? [] : naming.Concat(user.Claims.Where(claim => Is(claim, Realms)));
        return TextOf(all);
    }

    private static string TextOf(IEnumerable<Claim> claims) => JoinSet(claims.Select(claim => Join([IssuerOf(claim), claim.Type, claim.Value])));

    /// <summary>Leaves out the types of claims, the identity provider, and the client of a user.</summary>
    private static string CoreOf(ClaimsPrincipal user)
    {
        IEnumerable<string> tenants = user.Claims.Where(claim => Is(claim, Tenants)).Select(claim => claim.Value);
        return Join([JoinSet(user.Identities.SelectMany(CoreOf)), JoinSet(tenants)]);
    }

    private static IEnumerable<string> CoreOf(ClaimsIdentity identity)
    {
        // An object id is unique by itself, and Entra's two versions of a token have different issuers.
        Claim[] naming = [.. NamingClaimsOf(identity)];
        if (Array.FindAll(naming, claim => Is(claim, ObjectIds)) is [_, ..] objectIds)
        {
            return objectIds.Select(claim => Join([claim.Value]));
        }

        Claim[] core = Array.FindAll(naming, claim => !Is(claim, Clients)) is [_, ..] user ? user : naming;
        string? issuer = identity.Claims.FirstOrDefault(claim => Is(claim, ["ISS"]))?.Value;
        return core.Select(claim => Join([issuer ?? IssuerOf(claim), claim.Value]));
    }

    /// <summary>An identity that names nobody, such as one that a claims transformation adds, belongs to the others.</summary>
    private static string UnknownClaimsOf(ClaimsPrincipal user)
    {
        bool hasSubject = user.Identities.Any(HasSubject);
        IEnumerable<Claim> ofOthers = user.Identities
            .Where(identity => !HasSubject(identity) && (!hasSubject || NamingClaimsOf(identity).Any()))
            .SelectMany(UnknownClaimsOf);
        return TextOf(ofOthers.Concat(user.Claims.Where(MayNameTenant)));
    }

    private static IEnumerable<Claim> UnknownClaimsOf(ClaimsIdentity identity)
    {
        bool hasDistinguishedName = identity.Claims.Any(claim => Is(claim, ["X500DISTINGUISHEDNAME"]));
        return identity.Claims.Except(NamingClaimsOf(identity))
            .Where(claim => !Is(claim, Realms) && !Is(claim, TokenDetails) && !(hasDistinguishedName && Is(claim, CertificateDetails)));
    }

    private static bool HasSubject(ClaimsIdentity identity) => identity.Claims.Any(claim => Is(claim, Subjects));

    /// <summary>A name can change between a request and its repeat, so it counts only without a subject.</summary>
    private static IEnumerable<Claim> NamingClaimsOf(ClaimsIdentity identity)
    {
        bool hasSubject = HasSubject(identity);
        return identity.Claims.Where(claim => Is(claim, Subjects) || Is(claim, Clients) || (!hasSubject && IsName(claim)));

        bool IsName(Claim claim) => Is(claim, Names) || (claim.Type == identity.NameClaimType && claim.Value.Length > 0);
    }

    /// <summary>Two schemes of the application's own, such as customers and staff, may each have a user 1.</summary>
    private static string IssuerOf(Claim claim) =>
        claim.Issuer == ClaimsIdentity.DefaultIssuer ? claim.Subject?.AuthenticationType ?? "" : claim.Issuer;

    private static bool MayNameTenant(Claim claim) => claim.Value.Length > 0 && !Is(claim, Tenants)
        && Array.Exists(TenantWords, word => KindOf(claim).Contains(word, StringComparison.OrdinalIgnoreCase));

    private static bool Is(Claim claim, string[] kinds) => claim.Value.Length > 0 && kinds.Contains(KindOf(claim), StringComparer.OrdinalIgnoreCase);

    private static string KindOf(Claim claim) => string.Concat(claim.Type[(claim.Type.LastIndexOfAny(['/', ':']) + 1)..].Where(char.IsLetterOrDigit));

    private static string JoinSet(IEnumerable<string> parts) => Join(parts.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal));

    private static string Join(IEnumerable<string> parts) => string.Concat(parts.Select(part => $"{part.Length}:{part}"));
}
