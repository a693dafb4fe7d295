using System.Collections;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace ActorPhysics.Machines.Effects;

/// <summary>
/// The HTTP requests of one call's attempts that were, or may have been, carried out. The first few are kept by name, and the others in a Bloom
/// filter, whose rare false match can only add doubt. Thread-safe.
/// </summary>
internal sealed class SentRequests
{
    private const int MaxNamed = 32;

    // Each 16 bits of a resource's hash name one bit of the filter. Half of them stand for "sent", and half for "accepted".
    private const int FilterBits = 1 << 16;
    private const int BitsOfSent = 8;

    // By resource: whether the request was accepted. Otherwise its outcome is unknown.
    private readonly Dictionary<string, bool> _named = new(StringComparer.Ordinal);
    private BitArray? _filter;

    public void Add(string resource, bool wasAccepted)
    {
        lock (_named)
        {
            if (_named.TryGetValue(resource, out bool earlier) || _named.Count < MaxNamed)
            {
                _named[resource] = earlier || wasAccepted;
                return;
            }

            _filter ??= new BitArray(FilterBits);
            ushort[] bits = BitsOf(resource);
            foreach (ushort bit in wasAccepted ? bits : bits[..BitsOfSent])
            {
                _filter[bit] = true;
            }
        }
    }

    /// <summary>False if the outcome of an earlier request for the resource is unknown, and null if none can have been carried out.</summary>
    public bool? WasAccepted(string resource)
    {
        lock (_named)
        {
            if (_named.TryGetValue(resource, out bool wasAccepted))
            {
                return wasAccepted;
            }

            if (_filter is not { } filter)
            {
                return null;
            }

            ushort[] bits = BitsOf(resource);
            return bits.Take(BitsOfSent).All(bit => filter[bit]) ? bits.All(bit => filter[bit]) : null;
        }
    }

    private static ushort[] BitsOf(string resource) =>
        MemoryMarshal.Cast<byte, ushort>(SHA256.HashData(MemoryMarshal.AsBytes(resource.AsSpan()))).ToArray();
}
