using System.Buffers.Binary;
using System.Globalization;
using System.Security.Claims;
using System.Text;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Outbox;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace ActorPhysics.Entities.Http.Idempotency;

/// <summary>A request's <c>Idempotency-Key</c> with its caller, and the stored keys of its calls. See docs/design/http-keys.md.</summary>
internal sealed class RequestKey
{
    // This half of an owner is made from the claims that count, and the other from their core and the unknown claims.
    private const ulong CallerBits = 0xFFFF_FFFF_0000_0000;

    private readonly string _header;
    private readonly string? _user;
    private readonly CallerIdentity _caller;
    private readonly ulong _owner;

    // Some receipts have all claims that count in both halves.
    private readonly ulong _formerOwner;

    // The plain keys that the request would have if its identities came in another order.
    private readonly string[] _otherPlainKeys;

    private RequestKey(HttpContext http, string header)
    {
        _header = header;
        _user = UserOf(http.User);
        _caller = CallerIdentity.Of(http);
        ulong callerHalf = BinaryPrimitives.ReadUInt64LittleEndian(_caller.HashWith()) & CallerBits;
        _owner = callerHalf | BinaryPrimitives.ReadUInt32LittleEndian(_caller.HashOfCore()) | 1;
        _formerOwner = callerHalf | BinaryPrimitives.ReadUInt32LittleEndian(_caller.HashWith(_caller.UnknownClaims)) | 1;
        _otherPlainKeys =
        [
            .. http.User.Identities
                .Select(first => PlainKeyOf(UserOf(new ClaimsPrincipal(http.User.Identities.Prepend(first)))))
                .Where(key => key != Plain && Fits(key))
                .Distinct(StringComparer.Ordinal),
        ];
    }

    /// <summary>The key that release 0.3.0 uses too. Several callers can have the same one.</summary>
    private string Plain => PlainKeyOf(_user);

    /// <summary>Returns null if the request has no key.</summary>
    /// <exception cref="EntityException">The key is malformed, or its caller cannot be told from others.</exception>
    public static RequestKey? Of(HttpContext http) =>
        Parse(http.Request.Headers[EffectHeaders.IdempotencyKey]) is { } header ? new RequestKey(http, header) : null;

    /// <inheritdoc cref="Of"/>
    public static string? Parse(StringValues header) => header switch
    {
        [] or [null] => null,
        [['"', .. var quoted, '"']] => Names.Require(quoted, "idempotency key"),
        [{ } plain] => Names.Require(plain, "idempotency key"),
        _ => throw new EntityException(EntityFailure.InvalidRequest, "The request has more than one Idempotency-Key."),
    };

    public byte[] HashWith(params string[] parts) => _caller.HashWith([_header, .. parts]);

    /// <param name="number">Which call on its entity, or which transaction, of the request this is, from 0.</param>
    /// <param name="findOwner">See <see cref="KeyOwner.FindAsync"/>.</param>
    /// <param name="call">Gets the key to store.</param>
    public async Task<T> RunAsync<T>(int number, Func<string, Task<ulong?>> findOwner, Func<string, Task<T>> call)
    {
        if (number > 0 || !Fits(Plain))
        {
            return await CallAsOwnerAsync(Hashed(number), findOwner, call).ConfigureAwait(false);
        }

        if (_caller.IsAnonymous)
        {
            return await CallAsOwnerAsync(Plain, findOwner, call).ConfigureAwait(false);
        }

        string chosen = await ChooseAsync(findOwner).ConfigureAwait(false);
        try
        {
            return await CallAsOwnerAsync(chosen, findOwner, call).ConfigureAwait(false);
        }
        catch (EntityException refusal) when (refusal.Failure == EntityFailure.KeyReused && chosen == Plain)
        {
            // Another caller may have taken the plain key meanwhile.
            return await CallAsOwnerAsync(await ChooseAsync(findOwner).ConfigureAwait(false), findOwner, call).ConfigureAwait(false);
        }
    }

    private static string? UserOf(ClaimsPrincipal user) =>
        user.FindFirstValue(ClaimTypes.NameIdentifier) ?? user.FindFirstValue("sub") ?? user.Identity?.Name;

    private static bool Fits(string key) => Encoding.UTF8.GetByteCount(key) <= Names.MaxBytes;

    private string PlainKeyOf(string? user) => user is null ? _header : $"{user}\n{_header}";

    private async Task<T> CallAsOwnerAsync<T>(string key, Func<string, Task<ulong?>> findOwner, Func<string, Task<T>> call)
    {
        KeyOwner.Enter(_owner);
        try
        {
            return await call(key).ConfigureAwait(false);
        }
        catch (EntityException refusal) when (refusal.Failure == EntityFailure.KeyReused && _formerOwner != _owner)
        {
            if (await findOwner(key).ConfigureAwait(false) != _formerOwner)
            {
                throw;
            }

            KeyOwner.Enter(_formerOwner);
            return await call(key).ConfigureAwait(false);
        }
    }

    /// <summary>No header holds a line break, so nobody can spell this key.</summary>
    private string Hashed(int number) => "\r" + Convert.ToBase64String(HashWith(number.ToString(CultureInfo.InvariantCulture)));

    private bool SharesHalfWith(ulong owner) => (owner & CallerBits) == (_owner & CallerBits) || (owner & ~CallerBits) == (_owner & ~CallerBits);

    private async Task<string> ChooseAsync(Func<string, Task<ulong?>> findOwner)
    {
        string hashed = Hashed(0);
        ulong?[] owners = await Task.WhenAll(((string[])[hashed, Plain, .. _otherPlainKeys]).Select(findOwner)).ConfigureAwait(false);
        int reordered = Array.FindIndex(owners[2..], owner => owner is { } known && SharesHalfWith(known));
        return owners switch
        {
            [not null, ..] => hashed,
            _ when reordered >= 0 => _otherPlainKeys[reordered],
            [_, { } owner, ..] => owner == KeyOwner.Unknown || SharesHalfWith(owner) ? Plain : hashed,

            // The application may count several users as one caller.
            _ => _caller.IsFromApplication && _user is not null ? hashed : Plain,
        };
    }
}
