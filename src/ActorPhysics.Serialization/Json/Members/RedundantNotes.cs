using System.Runtime.InteropServices;
using System.Text.Json;

namespace ActorPhysics.Serialization.Json.Members;

/// <summary>Remembers the notes that only repeat this build's default arguments. Nearly all do, and a document with no others needs no walk.</summary>
internal sealed class RedundantNotes(Layout root)
{
    // Clients choose the notes, so there may be any number.
    private const int MostKept = 32;
    private const int LongestKeptBytes = 4096;

    private volatile byte[][] _known = [];

    public bool AreAllIn(ReadOnlySpan<byte> document)
    {
        while (DefaultsNote.TakeNext(ref document) is { IsEmpty: false } note)
        {
            if (!IsKnown(note) && !Learn(note))
            {
                return false;
            }
        }

        return true;
    }

    private bool IsKnown(ReadOnlySpan<byte> note)
    {
        foreach (byte[] known in _known)
        {
            if (note.SequenceEqual(known))
            {
                return true;
            }
        }

        return false;
    }

    private bool Learn(ReadOnlySpan<byte> note)
    {
        if (_known.Length >= MostKept || note.Length > LongestKeptBytes || DefaultsNote.Read(note) is not { } members || !members.EnumerateObject().All(IsDefault))
        {
            return false;
        }

        _known = [.. _known, note.ToArray()];
        return true;
    }

    private bool IsDefault(JsonProperty noted) => root.Reach.SelectMany(layout => layout.Members).Where(member => noted.NameEquals(member.Name))
        .All(member => member is { IsParameter: true, Default: { } own } && JsonMarshal.GetRawUtf8Value(noted.Value).SequenceEqual(own));
}
