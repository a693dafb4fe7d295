namespace ActorPhysics.Entities.Formats;

/// <summary>The receipts of keys that the runtime derives. See docs/design/automatic-keys.md.</summary>
internal static class AutomaticReceipts
{
    /// <summary>Begins the name of a receipt whose key comes from an HTTP request.</summary>
    public const byte OfRequest = (byte)'h';

    /// <summary>
    /// Begins the name of one whose key comes from an event or a call, and ends that of a link to it.
    /// </summary>
    public const byte OfWork = (byte)'w';

    // A consumer can be stuck, and a dead letter can wait, for far longer than a day. This decides replicated state.
    private const ulong WorkLifetimeMs = 30 * ReceiptRules.KeyLifetimeMs;

    public static ulong LifetimeOf(ReadOnlySpan<byte> receipt, int machineVersion) =>
        machineVersion >= EntityVersions.Release07 && IsOfWork(receipt)
            ? WorkLifetimeMs
            : ReceiptRules.KeyLifetimeMs;

    /// <summary>
    /// Whether a step that has changed nothing runs again in a repeat. An HTTP client must get its first answer again,
    /// whereas background work is repeated in order to get another reply.
    /// </summary>
    public static bool LeavesKeyFree(ReadOnlySpan<byte> receipt) => receipt is [OfWork, ..];

    private static bool IsOfWork(ReadOnlySpan<byte> receipt) =>
        receipt is [OfWork, ..] || (receipt is [(byte)'t', .. var link, OfWork] && link.Length == sizeof(ulong));
}
