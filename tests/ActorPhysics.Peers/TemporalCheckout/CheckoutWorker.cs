using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Temporalio.Client;
using Temporalio.Worker;

namespace ActorPhysics.Peers.TemporalCheckout;

/// <summary>The web server shares its client with the worker, so Temporal can hand over tasks eagerly, without its task queue.</summary>
internal static class CheckoutWorker
{
    private const string TaskQueue = "checkouts";

    public static async Task RunAsync(string url, string server)
    {
        TemporalClient client = await TemporalClient.ConnectAsync(new TemporalClientConnectOptions(server));
        var options = new TemporalWorkerOptions(TaskQueue)
        {
            MaxConcurrentWorkflowTasks = 1000,
            MaxConcurrentActivities = 1000,
            MaxConcurrentWorkflowTaskPolls = 64,
            MaxConcurrentActivityTaskPolls = 16,

            // This check for mistakes in workflows listens to every task of the process.
            DisableWorkflowTracingEventListener = true,
        };
        using var worker = new TemporalWorker(client, options.AddWorkflow<Checkout>().AddActivity(Checkout.Stamp));

        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        await using WebApplication app = builder.Build();
        app.MapPost("/checkouts/{id}/run", (string id) =>
            client.ExecuteWorkflowAsync<string>(nameof(Checkout), [], new WorkflowOptions(id, TaskQueue) { RequestEagerStart = true }));
        await worker.ExecuteAsync(() => app.RunAsync(url), CancellationToken.None);
    }
}
