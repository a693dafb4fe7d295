using System.Security.Cryptography;
using System.Text;

namespace ActorPhysics.Entities.Services;

/// <summary>Makes an application's idempotency key fit an HTTP header, and the limit of the common providers.</summary>
internal static class SentKeys
{
    private const int MaxLength = 255;

    /// <summary>
    /// A key often holds an id that a customer has chosen, so an odd one must not fail the payment. Providers remember
    /// the result, so this rule cannot change.
    /// </summary>
    /// <exception cref="EntityException">The key is empty.</exception>
    public static string Of(string key)
    {
        if (string.IsNullOrWhiteSpace(key))
        {
            throw new EntityException(EntityFailure.InvalidRequest, "The call's idempotency key is empty.");
        }

        bool fits = key.Length <= MaxLength && !key.AsSpan().ContainsAnyExceptInRange(' ', '~') && key.Trim() == key;
        return fits ? key : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(key)));
    }
}
