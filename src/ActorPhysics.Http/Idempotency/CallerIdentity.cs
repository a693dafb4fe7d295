using System.Security.Claims;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Entities;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace ActorPhysics.Http.Idempotency;

/// <summary>Whom an idempotency key belongs to. Stored keys are made from it, so a change here lets repeats take effect twice.</summary>
/// <param name="Text">Empty for an anonymous caller.</param>
/// <param name="IsFromApplication">Whether <see cref="EntityHttpOptions.CallerOf"/> gave it.</param>
internal sealed record CallerIdentity(string Text, bool IsFromApplication)
{
    // Claim types go by their last segment, in upper case and without punctuation.
    private static readonly string[] Subjects = ["NAMEIDENTIFIER", "SUB", "OID", "OBJECTIDENTIFIER", "PRIMARYSID", "USERID", "UID", "ID"];
    private static readonly string[] Names = ["NAME", "UNIQUENAME", "USERNAME", "PREFERREDUSERNAME", "UPN", "EMAIL", "EMAILADDRESS"];
    private static readonly string[] Clients = ["CLIENTID", "AZP", "APPID", "CID"];
    private static readonly string[] Realms = ["ISS", "IDP", "TID", "TENANT", "TENANTID", "ORG", "ORGID", "ORGANIZATION", "ORGANIZATIONID"];

    // They describe a token or its rights, and may change when it is renewed.
    private static readonly string[] TokenDetails =
    [
        "EXP", "IAT", "NBF", "JTI", "AUD", "NONCE", "CNF", "VER", "TYP", "AUTHTIME", "AUTHENTICATIONINSTANT", "EXPIRATION", "ACR", "AMR",
        "ATHASH", "CHASH", "UTI", "AIO", "RH", "SCOPE", "SCP", "ROLE", "ROLES", "PERMISSIONS",
    ];

    /// <summary>The unknown claims of a caller who is only a client. Each may name a user of that client, or may differ in every token.</summary>
    public string UnknownClaims { get; private init; } = "";

    public bool IsAnonymous => Text.Length == 0;

    /// <exception cref="EntityException">The caller is signed in, and cannot be told from others.</exception>
    public static CallerIdentity Of(HttpContext http)
    {
        Func<HttpContext, string?>? callerOf = http.RequestServices?.GetService<IOptions<EntityHttpOptions>>()?.Value.CallerOf;
        string text = callerOf is null ? TextOf(http.User) : callerOf(http) ?? "";
        if (text.Length == 0 && http.User.Identities.Any(identity => identity.IsAuthenticated))
        {
            throw new EntityException(
                EntityFailure.InvalidRequest,
                "The Idempotency-Key is refused, because nothing tells this signed-in caller from others. See EntityHttpOptions.CallerOf.");
        }

        return new CallerIdentity(text, IsFromApplication: callerOf is not null)
        {
            UnknownClaims = callerOf is null ? UnknownClaimsOf(http.User) : "",
        };
    }

    public byte[] HashWith(params string[] parts) => SHA256.HashData(Encoding.UTF8.GetBytes(Join([Text, .. parts])));

    private static string TextOf(ClaimsPrincipal user)
    {
        Claim[] naming = [.. user.Identities.SelectMany(NamingClaimsOf)];
        IEnumerable<Claim> all = naming is [] ? [] : naming.Concat(user.Claims.Where(claim => Is(claim, Realms)));
        return TextOf(all);
    }

    private static string TextOf(IEnumerable<Claim> claims) =>
        Join(claims.Select(claim => Join([IssuerOf(claim), claim.Type, claim.Value])).Distinct().Order(StringComparer.Ordinal));

    private static string UnknownClaimsOf(ClaimsPrincipal user)
    {
        Claim[] naming = [.. user.Identities.SelectMany(NamingClaimsOf)];
        bool isOnlyClient = naming is not [] && Array.TrueForAll(naming, claim => Is(claim, Clients));
        return isOnlyClient ? TextOf(user.Claims.Where(claim => !Is(claim, Clients) && !Is(claim, Realms) && !Is(claim, TokenDetails))) : "";
    }

    /// <summary>A name can change between a request and its repeat, so it counts only without a subject.</summary>
    private static IEnumerable<Claim> NamingClaimsOf(ClaimsIdentity identity)
    {
        bool hasSubject = identity.Claims.Any(claim => Is(claim, Subjects));
        return identity.Claims.Where(claim => Is(claim, Subjects) || Is(claim, Clients) || (!hasSubject && IsName(claim)));

        bool IsName(Claim claim) => Is(claim, Names) || (claim.Type == identity.NameClaimType && claim.Value.Length > 0);
    }

    /// <summary>Two schemes of the application's own, such as customers and staff, may each have a user 1.</summary>
    private static string IssuerOf(Claim claim) =>
        claim.Issuer == ClaimsIdentity.DefaultIssuer ? claim.Subject?.AuthenticationType ?? "" : claim.Issuer;

    private static bool Is(Claim claim, string[] kinds)
    {
        string kind = string.Concat(claim.Type[(claim.Type.LastIndexOfAny(['/', ':']) + 1)..].Where(char.IsLetterOrDigit));
        return claim.Value.Length > 0 && kinds.Contains(kind, StringComparer.OrdinalIgnoreCase);
    }

    private static string Join(IEnumerable<string> parts) => string.Concat(parts.Select(part => $"{part.Length}:{part}"));
}
