namespace ActorPhysics.Nodes.Storage;

/// <summary>
/// How large files are written beside the log. Its fsync waits behind all that the disk has been given, and with it everybody who writes: so a little is written,
/// and made durable, at a time.
/// </summary>
internal static class LargeWrites
{
    public const int MostUnsyncedBytes = 256 * 1024;
}
