using ActorPhysics.Core.Outbox;
using ActorPhysics.Effects;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Nodes.Configuration;

/// <summary>Checks what the ranges of single values cannot show about the policies of destinations.</summary>
internal static class PolicyChecks
{
    public const string Key = $"{NodeOptions.SectionName}.effects.policies";

    public static void Run(IReadOnlyList<DestinationPolicySettings> policies, SettingFindings findings)
    {
        for (int i = 0; i < policies.Count; i++)
        {
            if (DestinationPolicy.MistakeInName(policies[i].Name) is { } mistake)
            {
                findings.Conflict(mistake, $"{Key}[{i}].name");
            }

            if (policies[i].MaxRunningPerKey is not null && OwedQueues.IsOfEntities(policies[i].Name))
            {
                findings.Conflict("max-running-per-key limits only calls to other systems", $"{Key}[{i}].max-running-per-key");
            }

            if (policies[i].MinBackoff > policies[i].MaxBackoff)
            {
                findings.Conflict("min-backoff must not be longer than max-backoff", $"{Key}[{i}].min-backoff", $"{Key}[{i}].max-backoff");
            }
        }
    }
}
