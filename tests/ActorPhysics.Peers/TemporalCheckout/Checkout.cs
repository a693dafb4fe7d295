using Temporalio.Activities;
using Temporalio.Workflows;

namespace ActorPhysics.Peers.TemporalCheckout;

/// <summary>The process of TemplateOrders, as a workflow. A local activity would not store its result before the next one begins.</summary>
[Workflow]
internal sealed class Checkout
{
    private static readonly ActivityOptions Options = new() { StartToCloseTimeout = TimeSpan.FromSeconds(30) };

    [Activity]
    public static string Stamp(string receipt, string action) => $"{receipt} {action}";

    [WorkflowRun]
    public async Task<string> RunAsync()
    {
        string reserved = await CallAsync(Workflow.Info.WorkflowId, "reserved");
        string charged = await CallAsync(reserved, "charged");
        return await CallAsync(charged, "shipped");
    }

    private static Task<string> CallAsync(string receipt, string action) =>
        Workflow.ExecuteActivityAsync<string>(nameof(Stamp), [receipt, action], Options);
}
