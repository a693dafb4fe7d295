using System.Text.RegularExpressions;

namespace ActorPhysics.Nodes.Transport;

/// <summary>Recognizes the names in the certificates of a cluster's nodes, whatever their ids.</summary>
internal static class NodeNames
{
    /// <param name="pattern">See <see cref="TlsOptions.NodeNamePattern"/>.</param>
    /// <param name="cluster">What stands for <c>{cluster}</c>.</param>
    public static Regex Matcher(string pattern, string cluster)
    {
        IEnumerable<string> parts =
            pattern.Replace("{cluster}", cluster, StringComparison.Ordinal).Split("{node}").Select(Regex.Escape);
        return new Regex(
            $@"\A{string.Join("[0-9]+", parts)}\z",
            RegexOptions.IgnoreCase | RegexOptions.CultureInvariant,
            TimeSpan.FromMinutes(1));
    }
}
