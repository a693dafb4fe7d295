using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Control;

/// <summary>
/// The time and the listener of one change, and its two halves: to have it decided, and to wait until it is carried out. The time bounds the waiting; a
/// single question has the client's own patience.
/// </summary>
internal sealed class ControlRun(ActorPhysicsClient client, TimeSpan timeout, IProgress<string>? progress, CancellationToken cancellation)
{
    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ExplainEvery = TimeSpan.FromSeconds(1);

    private readonly TimeLimit _deadline = new(client.Options.Clock, timeout);
    private string _said = "";
    private TimeLimit _nextExplanation = new(client.Options.Clock, ExplainEvery);
    private ControlWait[] _waits = [];

    public CancellationToken Cancellation => cancellation;

    public bool IsOver => _deadline.IsPast;

    public TimeSpan Remaining => _deadline.Remaining;

    public void Report(string text)
    {
        if (text != _said)
        {
            _said = text;
            progress?.Report(text);
        }
    }

    /// <summary>Reports a step together with what the config leader says that it waits for. A change that ends at once never asks.</summary>
    public async Task ReportAsync(string step, WaitSubject subject, ulong id)
    {
        if (_nextExplanation.IsPast)
        {
            GroupId config = await ConfigGroupAccess.FindGroupAsync(client.GetCore(), ExplainEvery, cancellation).ConfigureAwait(false);
            _waits = [.. (await client.SurveyAsync(operation: default, config, ExplainEvery, cancellation).ConfigureAwait(false)).SelectMany(report => report.Status?.Waits ?? [])];
            _nextExplanation = new TimeLimit(client.Options.Clock, ExplainEvery);
        }

        string[] reasons = [.. _waits.Where(wait => wait.Subject == subject && wait.Id == id).Select(wait => wait.Reason)];
        Report(reasons.Length == 0 ? step : $"{step}; waits: {string.Join(". ", reasons)}");
    }

    public Task PauseAsync() => Task.Delay(LookAgain, client.Options.Clock, cancellation);

    /// <summary>A linearizable answer of the config group.</summary>
    public Task<TAnswer> AskAsync<TAnswer>(ConfigQuery query)
        where TAnswer : ConfigAnswer => client.AskAsync<TAnswer>(query, client.Options.RequestTimeout, cancellation);

    /// <summary>Has the config group decide; while something else is under way that must end first, it is asked again.</summary>
    public async Task<(ConfigResult? Decided, ControlResult? End)> DecideAsync(ConfigCommand command)
    {
        while (true)
        {
            ConfigResult result;
            try
            {
                result = await client.DecideAsync(command, client.Options.RequestTimeout, cancellation).ConfigureAwait(false);
            }
            catch (RequestRefusedException refusal) when (refusal.Outcome == ResponseOutcome.Refused && command is CreateSpace or SetReplicas)
            {
                return (null, new ControlResult(ControlOutcome.Refused, refusal.Message) { Code = refusal.Code });
            }
            catch (RequestException failure) when (!IsOver && failure.PutOffBecause is { } reason && MaySendAgain(command, failure))
            {
                // The wait for the new groups' nodes may take longer than one request lasts.
                Report($"waits: {reason}");
                continue;
            }
            catch (RequestException failure) when (failure.MayHaveTakenEffect)
            {
                return (null, new ControlResult(ControlOutcome.Unknown, $"timed out, and the change may have been accepted; check before you retry. {failure.Message}"));
            }

            switch (result.Outcome)
            {
                case ConfigOutcome.Done:
                    return (result, null);
                case ConfigOutcome.Unchanged:
                    return (null, new ControlResult(ControlOutcome.Unchanged, "no change is needed"));
                case ConfigOutcome.Busy when !IsOver:
                    Report($"waits: {result.Detail}");
                    await PauseAsync().ConfigureAwait(false);
                    break;
                case ConfigOutcome.Busy:
                    return (null, new ControlResult(ControlOutcome.Conflict, $"nothing was changed: {result.Detail}"));
                default:
                    return (null, new ControlResult(ControlOutcome.Refused, result.Detail));
            }
        }
    }

    /// <summary>Looks until there is an end, or the time is over. While the config group has no leader nobody answers; the change goes on when it has.</summary>
    public async Task<ControlResult> UntilAsync(Func<Task<ControlResult?>> look, string afterTimeout = "the change was accepted and continues")
    {
        string last = "";
        do
        {
            try
            {
                if (await look().ConfigureAwait(false) is { } end)
                {
                    return end;
                }

                last = "";
            }
            catch (RequestException trouble)
            {
                last = trouble.Message;
                Report("waits: the config group does not answer");
            }

            await PauseAsync().ConfigureAwait(false);
        }
        while (!IsOver);
        return new ControlResult(ControlOutcome.UnderWay, $"timed out waiting; {afterTimeout}. {(last.Length > 0 ? last : _said)}".TrimEnd());
    }

    /// <summary>Creating a space twice does no harm. A split that may have been accepted would divide the shard once more.</summary>
    private static bool MaySendAgain(ConfigCommand command, RequestException failure) =>
        command is CreateSpace || (command is SplitShard && !failure.MayHaveTakenEffect);
}
