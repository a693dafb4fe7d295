using ActorPhysics.Core.Outbox;
using ActorPhysics.Effects;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Protocol.Outbox;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes;

/// <summary>Gives each queue its policy: the defaults in <c>effects</c>, then the policy in code, then the one in <c>effects.policies</c>.</summary>
internal static partial class NodePolicies
{
    private const int KeysWithSlots = 8;
    private const int MaxSlots = 10_000;

    public static DestinationPolicies Of(NodeCore node, EffectDeliverers registered)
    {
        OutboxPolicy defaults = node.Options.Effects.ToPolicy();
        Dictionary<string, OutboxPolicy> named = Merge(defaults, registered, node.Options.Effects.Policies);
        foreach (string name in named.Keys.Except(node.Destinations, StringComparer.Ordinal))
        {
            if (node.Options.Node.TakesReplicas && !OwedQueues.IsOfEntities(name))
            {
                LogUnusedPolicy(node.Logger, name);
            }
        }

        // A node does not know where other groups are led. It counts every node, so that the shares never add up to more than the rate.
        return new DestinationPolicies(queue => named.GetValueOrDefault(queue, defaults), () => node.Directory.Nodes.Length)
        {
            SentAfterRewind = [.. named.Where(each => each.Value.SendsAfterRewind).Select(each => each.Key)],
        };
    }

    public static Dictionary<string, OutboxPolicy> Merge(
        OutboxPolicy defaults, EffectDeliverers registered, IEnumerable<DestinationPolicySettings> configured)
    {
        var named = registered.Policies.ToDictionary(each => each.Key, each => each.Value.Over(defaults), StringComparer.Ordinal);
        foreach (DestinationPolicySettings settings in configured)
        {
            named[settings.Name] = settings.ToPolicy().Over(named.GetValueOrDefault(settings.Name, defaults));
        }

        foreach ((string name, OutboxPolicy policy) in named.Where(each => each.Value.MaxRunningPerKey is not null).ToArray())
        {
            // The default would let one key's calls fill a shard's slots, or keep them below their limit.
            int slots = Math.Max(policy.MostInFlight, Math.Min(KeysWithSlots * policy.MaxRunningPerKey!.Value, MaxSlots));
            named[name] = policy.HasOwnSlots ? policy : policy with { MostInFlight = slots };
        }

        return named;
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The policy for '{Destination}' has no effect, because this node has no such destination.")]
    private static partial void LogUnusedPolicy(ILogger logger, string destination);

    /// <summary>Replaces what the policy sets. An inherited bound of the backoff gives way to one of its own.</summary>
    private static OutboxPolicy Over(this DestinationPolicy own, OutboxPolicy inherited) => inherited with
    {
        MostInFlight = own.MaxInFlight ?? inherited.MostInFlight,
        HasOwnSlots = own.MaxInFlight is not null || inherited.HasOwnSlots,
        MaxRunningPerKey = own.MaxRunningPerKey ?? inherited.MaxRunningPerKey,
        RatePerSecond = own.RatePerSecond ?? inherited.RatePerSecond,
        Timeout = own.Timeout ?? inherited.Timeout,
        MinBackoff = own.MinBackoff ?? (own.MaxBackoff < inherited.MinBackoff ? own.MaxBackoff.Value : inherited.MinBackoff),
        MaxBackoff = own.MaxBackoff ?? (own.MinBackoff > inherited.MaxBackoff ? own.MinBackoff.Value : inherited.MaxBackoff),
        MostAttempts = (uint?)own.MaxAttempts ?? inherited.MostAttempts,
        MostBacklog = own.MaxBacklog ?? inherited.MostBacklog,
        ProxyRetries = own.ProxyRetries ?? inherited.ProxyRetries,
        WantsLoggedAttempts = own.LogsAttempts ?? inherited.WantsLoggedAttempts,
        SendsAfterRewind = own.AfterRewind is { } after ? after == AfterRewind.Send : inherited.SendsAfterRewind,
    };
}
