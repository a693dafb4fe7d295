using System.Text.RegularExpressions;

namespace ActorPhysics.Nodes.Configuration;

/// <summary>
/// Recognizes the value of a setting that a shell or a deployment tool should have worked on, and has not.
/// </summary>
internal static partial class RawText
{
    [GeneratedRegex(
        @"\$\{[^}]*\}|\$\(\w+\)|\$[A-Za-z_]\w*|%[A-Za-z_]\w*%", RegexOptions.None, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex Variable { get; }

    /// <summary>
    /// Null if the text can be meant as it stands. A path that exists always can, since it may hold data.
    /// </summary>
    public static string? FindProblem(string? text)
    {
        if (string.IsNullOrEmpty(text) || Path.Exists(text))
        {
            return null;
        }

        // In an address, percent signs are escapes. Its query may hold a secret, so only the variable is shown.
        string plain = text.Contains("://", StringComparison.Ordinal) ? Uri.UnescapeDataString(text) : text;
        if (Variable.Match(plain) is { Success: true } variable)
        {
            return $"has the variable {variable.Value}, which nothing has expanded. Write its value instead";
        }

        if (text[0] == '~')
        {
            return "begins with ~, which only a shell expands. Write the whole path instead";
        }

        return text.Trim().Length == text.Length ? null : "begins or ends with a space or a line break. Remove that";
    }
}
