using System.Buffers;
using System.Text.Json;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>
/// A tab after the last top-level member that the writer of a state knew. What follows it was kept from an earlier writer, and may be stale.
/// It is white space, so a release that does not know it reads past it, and drops it with its next change.
/// </summary>
public static class OwnMembersMark
{
    internal const byte Tab = (byte)'\t';

    /// <summary>Marks all members of a finished object as the writer's own.</summary>
    internal static void Append(ScratchBuffer json)
    {
        byte[] open = json.WrittenSpan[..^1].ToArray();
        json.Clear();
        json.Write(open);
        json.Write([Tab, (byte)'}']);
    }

    /// <summary>The offset of the mark; null if the document has none.</summary>
    internal static long? Find(ReadOnlySpan<byte> document)
    {
        // A string cannot hold a raw tab, and the tabs of a trailer come after the last brace.
        ReadOnlySpan<byte> json = document[..(document.LastIndexOf((byte)'}') + 1)];
        int tab = json.IndexOf(Tab);
        return tab >= 0 && json[tab + 1] is (byte)',' or (byte)'}' && json.LastIndexOf(Tab) == tab ? tab : null;
    }

    /// <summary>The name of the member that the mark follows; null if the document has no mark.</summary>
    public static string? FindMember(ReadOnlySpan<byte> document) =>
        Find(document) is { } mark ? ReadMembers(document).Find(member => member.End == mark).Name : null;

    /// <summary>Puts the mark behind a member of a document that has no tab. Null if it lacks that member.</summary>
    public static byte[]? InsertAfter(ReadOnlySpan<byte> document, string name) =>
        ReadMembers(document).Find(member => member.Name == name) is { Name: not null, End: var end }
            ? [.. document[..end], Tab, .. document[end..].TrimStart((byte)' ')]
            : null;

    /// <summary>The top-level members with the ends of their values, as far as the document is valid.</summary>
    private static List<(string? Name, int End)> ReadMembers(ReadOnlySpan<byte> document)
    {
        List<(string? Name, int End)> members = [];
        var reader = new Utf8JsonReader(document, new JsonReaderOptions { MaxDepth = int.MaxValue });
        try
        {
            reader.Read();
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                string? name = reader.GetString();
                reader.Skip();
                members.Add((name, (int)reader.BytesConsumed));
            }
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            // A damaged state must still be exported, so that it can be repaired.
        }

        return members;
    }
}
