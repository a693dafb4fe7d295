using System.Globalization;
using System.Text;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>Keeps text that came from an application's users from starting a line or steering the terminal.</summary>
internal static class TerminalText
{
    /// <summary>Writes control characters, line breaks and changes of the writing direction as JSON does.</summary>
    public static string Escape(string text)
    {
        var escaped = new StringBuilder(text.Length);
        foreach (char character in text)
        {
            bool isUnsafe = char.IsControl(character) || character is (>= '\u2028' and <= '\u202e') or (>= '\u2066' and <= '\u2069');
            _ = isUnsafe ? escaped.Append(CultureInfo.InvariantCulture, $"\\u{(int)character:x4}") : escaped.Append(character);
        }

        return escaped.ToString();
    }
}
