using System.Buffers.Binary;
using System.Globalization;
using System.Security.Claims;
using System.Text;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Outbox;
using Microsoft.AspNetCore.Http;

namespace ActorPhysics.Http.Idempotency;

/// <summary>A request's <c>Idempotency-Key</c> with its caller, and the stored keys of its calls. See docs/design/http-keys.md.</summary>
internal sealed class RequestKey
{
    // This half of an owner does not depend on the caller's unknown claims.
    private const ulong CallerBits = 0xFFFF_FFFF_0000_0000;

    private readonly string _header;
    private readonly string? _user;
    private readonly CallerIdentity _caller;
    private readonly ulong _owner;

    private RequestKey(HttpContext http, string header)
    {
        _header = Names.Require(header, "idempotency key");
        _user = http.User.FindFirstValue(ClaimTypes.NameIdentifier) ?? http.User.FindFirstValue("sub") ?? http.User.Identity?.Name;
        _caller = CallerIdentity.Of(http);
        ulong callerHalf = BinaryPrimitives.ReadUInt64LittleEndian(_caller.HashWith()) & CallerBits;
        _owner = callerHalf | BinaryPrimitives.ReadUInt32LittleEndian(_caller.HashWith(_caller.UnknownClaims)) | 1;
    }

    /// <summary>The key that release 0.3.0 uses too. Several callers can have the same one.</summary>
    private string Plain => _user is null ? _header : $"{_user}\n{_header}";

    /// <summary>Returns null if the request has no key.</summary>
    /// <exception cref="EntityException">The key is malformed, or its caller cannot be told from others.</exception>
    public static RequestKey? Of(HttpContext http) => http.Request.Headers[EffectHeaders.IdempotencyKey] switch
    {
        [] or [null] => null,
        [['"', .. var quoted, '"']] => new RequestKey(http, quoted),
        [{ } plain] => new RequestKey(http, plain),
        _ => throw new EntityException(EntityFailure.InvalidRequest, "The request has more than one Idempotency-Key."),
    };

    public byte[] HashWith(params string[] parts) => _caller.HashWith([_header, .. parts]);

    /// <param name="number">Which call on its entity, or which transaction, of the request this is, from 0.</param>
    /// <param name="findOwner">See <see cref="KeyOwner.FindAsync"/>.</param>
    /// <param name="call">Gets the key to store.</param>
    public async Task<T> RunAsync<T>(int number, Func<string, Task<ulong?>> findOwner, Func<string, Task<T>> call)
    {
        KeyOwner.Enter(_owner);
        if (number > 0 || Encoding.UTF8.GetByteCount(Plain) > EntityRequests.MaxNameBytes)
        {
            return await call(Hashed(number)).ConfigureAwait(false);
        }

        if (_caller.IsAnonymous)
        {
            return await call(Plain).ConfigureAwait(false);
        }

        string chosen = await ChooseAsync(findOwner).ConfigureAwait(false);
        try
        {
            return await call(chosen).ConfigureAwait(false);
        }
        catch (EntityException refusal) when (refusal.Failure == EntityFailure.KeyReused && chosen == Plain)
        {
            // Another caller may have taken the plain key meanwhile.
            return await call(await ChooseAsync(findOwner).ConfigureAwait(false)).ConfigureAwait(false);
        }
    }

    /// <summary>No header holds a line break, so nobody can spell this key.</summary>
    private string Hashed(int number) => "\r" + Convert.ToBase64String(HashWith(number.ToString(CultureInfo.InvariantCulture)));

    private bool MayBeThisCaller(ulong owner) => owner == KeyOwner.Unknown || (owner & CallerBits) == (_owner & CallerBits);

    private async Task<string> ChooseAsync(Func<string, Task<ulong?>> findOwner)
    {
        string hashed = Hashed(0);
        return await Task.WhenAll(findOwner(hashed), findOwner(Plain)).ConfigureAwait(false) switch
        {
            [not null, _] => hashed,
            [_, { } owner] => MayBeThisCaller(owner) ? Plain : hashed,

            // The application may count several users as one caller.
            _ => _caller.IsFromApplication && _user is not null ? hashed : Plain,
        };
    }
}
