namespace ActorPhysics.Entities.Formats;

/// <summary>The bounds of scans over the keys of entities.</summary>
internal static class KeyBounds
{
    /// <summary>A bound above all keys that continue the prefix with UTF-8, which has no byte 0xFF.</summary>
    public static byte[] After(ReadOnlySpan<byte> prefix) => [.. prefix, byte.MaxValue];
}
