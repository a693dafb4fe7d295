using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Nodes.Backup.Stores;

/// <summary>The address of an archive at a cloud provider: <c>SCHEME://BUCKET/PREFIX?NAME=VALUE</c>.</summary>
/// <remarks>No error repeats the address, because a user may have put a secret into it.</remarks>
[Experimental("APINTERNAL")]
public sealed class ArchiveAddress
{
    internal const string Forms = "Give a folder, s3://BUCKET/PREFIX or azure://CONTAINER/PREFIX.";

    private readonly SortedDictionary<string, string> _options;

    private ArchiveAddress(string scheme, string bucket, string prefix, SortedDictionary<string, string> options)
    {
        Scheme = scheme;
        Bucket = bucket;
        Prefix = prefix;
        _options = options;
    }

    /// <summary>In lower case.</summary>
    internal string Scheme { get; }

    /// <summary>Azure calls it a container.</summary>
    public string Bucket { get; }

    /// <summary>Empty, or ending with '/'.</summary>
    public string Prefix { get; }

    /// <summary>The option <c>endpoint</c>, which replaces the provider's own server.</summary>
    public Uri? Endpoint => Option("endpoint") is { } endpoint ? new Uri(endpoint) : null;

    /// <exception cref="ArgumentException">It is malformed.</exception>
    internal static ArchiveAddress Parse(string address)
    {
        if (address.Trim().Split("://", 2) is not [string scheme, string rest])
        {
            throw Malformed($"it lacks '://'. {Forms}");
        }

        if (rest.Contains('@', StringComparison.Ordinal))
        {
            throw Malformed("it must hold no user, key or password. Those come from the environment.");
        }

        string[] pathAndQuery = rest.Split('?', 2);
        string[] segments = pathAndQuery[0].TrimEnd('/').Split('/');
        if (!IsName(segments[0], "-._"))
        {
            throw Malformed($"the name of the bucket or container is missing, or has more than letters, digits, '-', '.' and '_'. {Forms}");
        }

        if (!segments.Skip(1).All(segment => IsName(segment, "-._=") && !segment.EndsWith('.')))
        {
            throw Malformed("each folder of the prefix must consist of letters, digits, '-', '.', '_' and '=', and not end with '.'.");
        }

        string prefix = string.Concat(segments.Skip(1).Select(segment => $"{segment}/"));
        return new ArchiveAddress(scheme.ToLowerInvariant(), segments[0], prefix, ParseOptions(pathAndQuery.ElementAtOrDefault(1) ?? ""));
    }

    public static ArgumentException Malformed(string reason) => new($"The archive's address is malformed: {reason}");

    public string? Option(string name) => _options.GetValueOrDefault(name);

    /// <summary>A provider calls this before it shows the address, since an unknown option may be a secret.</summary>
    /// <param name="names">The provider's options besides <c>endpoint</c>. Their values are names too.</param>
    /// <exception cref="ArgumentException">The address has another option, or a value is no name.</exception>
    public void AllowOptions(params string[] names)
    {
        if (_options.Keys.Except([.. names, "endpoint"], StringComparer.Ordinal).Any())
        {
            throw Malformed($"{Scheme}:// takes only the options {string.Join(", ", names)} and endpoint. Keys come from the environment.");
        }

        if (names.FirstOrDefault(name => Option(name) is { } value && !IsName(value, "-_")) is { } wrong)
        {
            throw Malformed($"the {wrong} must consist of letters, digits, '-' and '_'.");
        }
    }

    public override string ToString()
    {
        string path = $"{Scheme}://{Bucket}/{Prefix}".TrimEnd('/');
        return _options.Count == 0 ? path : $"{path}?{string.Join('&', _options.Select(option => $"{option.Key}={option.Value}"))}";
    }

    private static SortedDictionary<string, string> ParseOptions(string query)
    {
        var options = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (string option in query.Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            if (option.Split('=', 2) is not [string name, { Length: > 0 } value] || !options.TryAdd(name, Uri.UnescapeDataString(value)))
            {
                throw Malformed("each option must appear once, as NAME=VALUE.");
            }
        }

        if (options.TryGetValue("endpoint", out string? endpoint) && !IsPlainUrl(endpoint))
        {
            throw Malformed("the endpoint must be an http:// or https:// URL without a user or a query.");
        }

        return options;
    }

    private static bool IsPlainUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" };

    private static bool IsName(string text, string punctuation) =>
        text.Length > 0 && text.All(each => char.IsAsciiLetterOrDigit(each) || punctuation.Contains(each, StringComparison.Ordinal));
}
