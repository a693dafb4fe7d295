using ActorPhysics.Entities.Events;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Nodes;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>One wait for the node and for the services that work in the background. Each can give the other more to do.</summary>
internal sealed class OwedWorkWait(InMemoryNode node, IServiceProvider services, TimeSpan timeout)
{
    private IReadOnlyList<string> _owed = ["The node does not answer."];

    /// <inheritdoc cref="OwedWorkSurvey.NextDue"/>
    public ulong NextDue { get; private set; }

    /// <summary>Whether the wait ends although calls hang, because the caller will move the clock.</summary>
    public bool PassesHungCalls { get; init; }

    /// <exception cref="TimeoutException">The message lists what is still owed, and the failures so far.</exception>
    public async Task RunAsync(CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(TestAccess.AllowBreakpoints(timeout));
        try
        {
            await CatchUpAsync(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            IReadOnlyList<WorkFailure> failures = node.TakeFailures();
            throw new TimeoutException(
                $"Work is still owed after {timeout}:{ShortList.Of(_owed)}"
                + (failures.Count == 0 ? "" : $"\nThis has failed:{ShortList.Of(failures)}"));
        }
    }

    private async Task CatchUpAsync(CancellationToken cancellation)
    {
        // A timer without a delay is due only at the next whole millisecond of the system's clock.
        await Task.Delay(InMemoryNode.PollInterval, cancellation).ConfigureAwait(false);
        IOwesWork[] workers = [.. services.GetServices<IOwesWork>()];
        long revision = await DrainNodeAsync(cancellation).ConfigureAwait(false);
        for (bool hadWork = workers.Length > 0; hadWork;)
        {
            hadWork = false;
            foreach (IOwesWork worker in workers)
            {
                _owed = [$"{worker} has not caught up."];
                hadWork |= await worker.CatchUpAsync(cancellation).WaitAsync(cancellation).ConfigureAwait(false);
            }

            // A service may have given the node work just before it was asked.
            long before = revision;
            revision = await DrainNodeAsync(cancellation).ConfigureAwait(false);
            hadWork |= revision != before;
        }
    }

    private OwedWorkSurvey Survey(NodeCore core) =>
        OwedWorkSurvey.Take(core, node.Destinations.EndAtDeadline, PassesHungCalls ? node.HungCalls.Find(timeout) : []);

    /// <returns>The <see cref="OwedWorkSurvey.Revision"/> at which the node owed nothing.</returns>
    private async Task<long> DrainNodeAsync(CancellationToken cancellation)
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            OwedWorkSurvey survey = await node.LookAsync(Survey, cancellation).ConfigureAwait(false);
            if (survey.Owed.Count == 0 && !(PassesHungCalls && node.HungCalls.TimeOutDue()))
            {
                NextDue = survey.NextDue;
                return survey.Revision;
            }

            _owed = survey.Owed;
            await Task.Delay(InMemoryNode.PollInterval, cancellation).ConfigureAwait(false);
        }
    }
}
