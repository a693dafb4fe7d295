namespace ActorPhysics.Wire.Buffers;

/// <summary>
/// Memory for batches, which live as long as the log. A collector that expects new objects to die would copy each of them twice, and everybody would wait for that; so all but small
/// ones are made where nothing is moved.
/// </summary>
internal static class LogMemory
{
    private const int SmallBytes = 4096;

    /// <returns>An array of arbitrary content.</returns>
    public static byte[] Allocate(int bytes) => GC.AllocateUninitializedArray<byte>(bytes, pinned: bytes >= SmallBytes);
}
