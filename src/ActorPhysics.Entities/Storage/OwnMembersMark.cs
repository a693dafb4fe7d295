using System.Buffers;

namespace ActorPhysics.Entities.Storage;

/// <summary>
/// A tab after the last top-level member that the writer of a state knew. What follows it was kept from an earlier writer, and may be stale.
/// It is white space, so a release that does not know it reads past it, and drops it with its next change.
/// </summary>
internal static class OwnMembersMark
{
    public const byte Tab = (byte)'\t';

    /// <summary>Marks all members of a finished object as the writer's own.</summary>
    public static void Append(ArrayBufferWriter<byte> json)
    {
        byte[] open = json.WrittenSpan[..^1].ToArray();
        json.ResetWrittenCount();
        json.Write(open);
        json.Write([Tab, (byte)'}']);
    }

    /// <summary>The offset of the mark; null if the document has none.</summary>
    public static long? Find(ReadOnlySpan<byte> document)
    {
        // A string cannot hold a raw tab, and the tabs of a trailer come after the last brace.
        ReadOnlySpan<byte> json = document[..(document.LastIndexOf((byte)'}') + 1)];
        int tab = json.IndexOf(Tab);
        return tab >= 0 && json[tab + 1] is (byte)',' or (byte)'}' && json.LastIndexOf(Tab) == tab ? tab : null;
    }
}
