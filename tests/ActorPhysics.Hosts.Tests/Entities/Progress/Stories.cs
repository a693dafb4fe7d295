using System.Collections.Concurrent;
using System.Threading.Channels;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Progress;

/// <summary>A cluster of each host, whose functions leave it to the test to report and to end them.</summary>
public sealed class Stories : IAsyncLifetime
{
    private readonly Dictionary<Host, HostCluster> _started = [];
    private readonly ConcurrentDictionary<string, Channel<Telling>> _attempts = new(StringComparer.Ordinal);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_started.Values.Select(cluster => cluster.DisposeAsync().AsTask()));

    internal async Task<HostCluster> OfAsync(Host host)
    {
        if (!_started.TryGetValue(host, out HostCluster? cluster))
        {
            cluster = new HostCluster(host, 3, "effects { min-backoff = 10 ms, timeout = 5 m }")
            {
                Machines = (_, machines) => machines.AddEntity<Story>("story"),
                Effects = (_, effects) => effects.AddService<Tell>("plain", TellAsync).AddService<Tell>("logged", TellAsync)
                    .SetPolicy("plain", new DestinationPolicy { LogsAttempts = false })
                    .SetPolicy("logged", new DestinationPolicy { LogsAttempts = true }),
            };
            _started.Add(host, await cluster.StartAsync());
            await cluster.UntilEntitiesAreCurrentAsync();
        }

        return cluster;
    }

    internal async Task<Telling> BeginAsync(EntityRef story, string destination = "logged", string? name = null)
    {
        await story.AskAsync(new Tell(destination, name));
        return await NextAttemptAsync(story);
    }

    internal Task<Telling> NextAttemptAsync(EntityRef story) => AttemptsOf(story.Id).Reader.ReadAsync().AsTask().WaitAsync(Eventually.Patience);

    private Channel<Telling> AttemptsOf(string id) => _attempts.GetOrAdd(id, _ => Channel.CreateUnbounded<Telling>());

    private Task TellAsync(Tell tell, CallAttempt call)
    {
        var telling = new Telling(call, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        AttemptsOf(call.EntityId).Writer.TryWrite(telling);
        return telling.End.Task;
    }
}

internal sealed record Telling(CallAttempt Call, TaskCompletionSource End);

public sealed record Tell(string Destination, string? Name);

public sealed record EraseStory;

public sealed class StoryState
{
    public int Calls { get; set; }
}

public sealed class Story : Entity<StoryState>
{
    public void Handle(Tell tell)
    {
        State.Calls++;
        Call(tell.Destination, tell, new CallOptions { Name = tell.Name, IsUnordered = tell.Name is not null });
    }

    public void Handle(EraseStory erase) => this.Erase();
}
