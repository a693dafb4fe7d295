using System.Collections.Concurrent;

namespace ActorPhysics.Samples.Agents.Mock;

public enum Outcome { Running, Completed, Disconnected }

/// <summary>A request to the model that the provider has accepted, and would bill.</summary>
public sealed class BilledCall(string apiKey, Script script)
{
    private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public string ApiKey => apiKey;

    public Script Script => script;

    public Outcome Outcome { get; internal set; }

    /// <summary>How many calls of its tenant ran when it began, with itself.</summary>
    public int Concurrency { get; internal init; }

    internal Task Released => _release.Task;

    /// <summary>Lets a call with <c>/hold</c> send the rest of its reply.</summary>
    public void Release() => _release.TrySetResult();
}

/// <summary>What the provider has seen. The tests and the audit trust only this.</summary>
public sealed class Books
{
    private readonly ConcurrentQueue<BilledCall> _calls = [];
    private readonly Lock _opening = new();

    public BilledCall[] Calls => _calls.ToArray();

    public BilledCall[] Running => [.. _calls.Where(call => call.Outcome == Outcome.Running)];

    /// <summary>The paths of the requests to tools and resources.</summary>
    public ConcurrentQueue<string> ToolRequests { get; } = [];

    internal BilledCall Open(string apiKey, Script script)
    {
        lock (_opening)
        {
            var call = new BilledCall(apiKey, script) { Concurrency = Running.Count(other => other.Script.Tenant == script.Tenant) + 1 };
            _calls.Enqueue(call);
            return call;
        }
    }
}
