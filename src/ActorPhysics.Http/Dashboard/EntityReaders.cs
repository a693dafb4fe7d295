using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Http.Dashboard;

/// <summary>Metadata of a mapped dashboard: the authorization policy that a viewer must meet to see entities.</summary>
internal sealed record EntityReaders(string Policy)
{
    /// <summary>Returns why this request may not see entities, or null. Like <c>RequireAuthorization</c>, several policies must all be met.</summary>
    public static async Task<string?> FindRefusalAsync(HttpContext context)
    {
        IReadOnlyList<EntityReaders> rules = context.GetEndpoint()!.Metadata.GetOrderedMetadata<EntityReaders>();
        string? refusal = rules.Count == 0 ? "the application has not said who may see entities: call ShowEntitiesTo on the dashboard" : null;
        foreach (EntityReaders rule in rules)
        {
            refusal ??= await rule.CheckAsync(context).ConfigureAwait(false);
        }

        return refusal;
    }

    private async Task<string?> CheckAsync(HttpContext context)
    {
        if (context.RequestServices.GetService<IAuthorizationPolicyProvider>() is not { } policies
            || await policies.GetPolicyAsync(Policy).ConfigureAwait(false) is not { } policy)
        {
            return $"the application has no authorization policy '{Policy}'";
        }

        IPolicyEvaluator evaluator = context.RequestServices.GetRequiredService<IPolicyEvaluator>();
        AuthenticateResult user = await evaluator.AuthenticateAsync(policy, context).ConfigureAwait(false);
        PolicyAuthorizationResult result = await evaluator.AuthorizeAsync(policy, user, context, resource: context).ConfigureAwait(false);
        return result.Succeeded ? null : $"you do not meet the authorization policy '{Policy}'";
    }
}
