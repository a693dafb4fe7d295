using System.Text.Json;

namespace ActorPhysics.Serialization.Json.Members;

/// <summary>
/// The members that a request leaves out, with their values, as white space before a closing brace. A reader that lacks the members sees nothing. One that
/// has them gets the writer's values and not its own defaults, so a default that changes later does not change a logged command.
/// <code>
/// note := CR TAB CR TAB  (four of SPACE, TAB, LF, CR for each byte of a JSON object, two bits each, highest first)
/// </code>
/// A note holds for its object and for all objects of that type that end later in the document.
/// </summary>
internal static class DefaultsNote
{
    private static ReadOnlySpan<byte> Signature => "\r\t\r\t"u8;

    private static ReadOnlySpan<byte> Digits => " \t\n\r"u8;

    public static bool MayBeIn(ReadOnlySpan<byte> document) => document.IndexOf(Signature) >= 0;

    /// <summary>Returns the next white space that begins like a note, and moves past it; empty if there is none.</summary>
    public static ReadOnlySpan<byte> TakeNext(scoped ref ReadOnlySpan<byte> document)
    {
        ReadOnlySpan<byte> note = document.IndexOf(Signature) is var start and >= 0 ? document[start..] : [];
        int length = note.IndexOfAnyExcept(Digits) is var end and >= 0 ? end : note.Length;
        document = note[length..];
        return note[..length];
    }

    public static byte[] Of(ReadOnlySpan<byte> json)
    {
        byte[] note = new byte[Signature.Length + (4 * json.Length)];
        Signature.CopyTo(note);
        for (int i = 0; i < 4 * json.Length; i++)
        {
            note[Signature.Length + i] = Digits[(json[i / 4] >> (6 - (2 * (i % 4)))) & 3];
        }

        return note;
    }

    /// <summary>Null if the white space is no note.</summary>
    public static JsonElement? Read(ReadOnlySpan<byte> space)
    {
        space = space[Math.Max(0, space.IndexOf(Signature))..];
        if (!space.StartsWith(Signature))
        {
            return null;
        }

        space = space[Signature.Length..];
        byte[] json = new byte[space.Length / 4];
        for (int i = 0; i < 4 * json.Length; i++)
        {
            json[i / 4] = (byte)((json[i / 4] << 2) | Digits.IndexOf(space[i]));
        }

        try
        {
            return JsonElement.Parse(json) is { ValueKind: JsonValueKind.Object } members ? members : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
