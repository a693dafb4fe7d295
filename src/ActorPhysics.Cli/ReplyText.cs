using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli;

/// <summary>What every reply states: level, frontier, certificate and known lag.</summary>
internal static class ReplyText
{
    public static string Of<T>(in Reply<T> reply) =>
        $"level {reply.Level}, frontier {reply.Frontier}, known lag {reply.KnownLagEntries} entries, certificate {reply.EncodedProof.Length} bytes"
        + (reply.ProofAge is { } age ? $", proof {(long)age.TotalMilliseconds} ms old" : "");

    public static JsonObject AddTo<T>(JsonObject json, in Reply<T> reply)
    {
        json["level"] = reply.Level.ToString();
        json["frontier"] = new JsonObject
        {
            ["group"] = reply.Frontier.Group.Value,
            ["configEpoch"] = reply.Frontier.ConfigEpoch.Value,
            ["leaderEpoch"] = reply.Frontier.LeaderEpoch.Value,
            ["index"] = reply.Frontier.Index.Value,
        };
        json["certificate"] = reply.EncodedProof.IsEmpty ? null : Convert.ToBase64String(reply.EncodedProof.Span);
        json["knownLagEntries"] = reply.KnownLagEntries;
        if (reply.ProofAge is { } age)
        {
            json["proofAgeMs"] = (long)age.TotalMilliseconds;
        }

        if (reply.Token is CausalToken token)
        {
            json["token"] = token.ToString();
        }

        return json;
    }
}
