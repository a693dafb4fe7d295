namespace ActorPhysics.Receivers;

/// <summary>An idempotency key as a structured-field string: in double quotes, with a backslash before each quote and backslash.</summary>
internal static class QuotedKey
{
    public static string Quote(string key) => $"\"{key.Replace(@"\", @"\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    /// <summary>A header that is not a well-formed quoted string is the key as it stands.</summary>
    public static string Unquote(string header)
    {
        if (header is not ['"', .. string inner, '"'])
        {
            return header;
        }

        string key = inner.Replace("\\\"", "\"", StringComparison.Ordinal).Replace(@"\\", @"\", StringComparison.Ordinal);
        return Quote(key) == header ? key : header;
    }
}
