using ActorPhysics.Client.Outbox;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests.OwedWork;

/// <summary>What a <see cref="Clerk"/> is told to do. Its parts happen in this order.</summary>
public sealed record Act
{
    public string? Note { get; init; }
    public Write? ToSelf { get; init; }
    public Write? ToOther { get; init; }
    public Pay? Pay { get; init; }
    public Payout? Payout { get; init; }
    public Leaflet? Leaflet { get; init; }
    public Write? AskOther { get; init; }
    public Tick? Every { get; init; }
    public string? Cron { get; init; }
    public bool Polls { get; init; }
    public bool Deletes { get; init; }
    public bool Erases { get; init; }
}

public sealed record Write(string Text) : IRequest<int>;

public sealed record Tick(TimeSpan Period);

[MaySkipPeriods]
public sealed record Poll;

public sealed record Pay(string Text, bool Refunds = false) : IRequest<string>;

public sealed record Payout(string Text);

[MayBeLostOnErasure]
public sealed record Leaflet(string Text);

public sealed class ClerkState
{
    public List<string> Notes { get; } = [];
}

/// <summary>What fails in handlers and at the bank, and what the bank has carried out.</summary>
public sealed class World
{
    public string[] Refused { get; set; } = [];

    public string[] Throwing { get; set; } = [];

    public List<string> Paid { get; } = [];

    public void Check(string text)
    {
        if (Refused.Contains(text))
        {
            throw new RefusedException($"No {text}.");
        }

        if (Throwing.Contains(text))
        {
            throw new InvalidOperationException($"No {text}.");
        }
    }

    public Task<string> PayAsync(string text)
    {
        Check(text);
        lock (Paid)
        {
            Paid.Add(text);
        }

        return Task.FromResult(text);
    }
}

/// <summary>No handler but that of a refund looks at <c>Exists</c>.</summary>
public sealed class Clerk(World world) : Entity<ClerkState>
{
    public void Handle(Act act)
    {
        State.Notes.AddRange(act.Note is null ? [] : [act.Note]);
        If(act.ToSelf, write => Send<Clerk>(Id, write));
        If(act.ToOther, write => Send<Clerk>("other", write));
        If(act.Pay, pay => Call("bank", pay));
        If(act.Payout, payout => Call("bank", payout));
        If(act.Leaflet, leaflet => Call("bank", leaflet));
        If(act.AskOther, write => this.Ask<Clerk>("other", write, TimeSpan.FromMinutes(1)));
        If(act.Every, tick => SetTimer("tick", tick.Period, tick, tick.Period));
        If(act.Cron, cron => SetCronTimer("tick", cron, "UTC", new Tick(TimeSpan.Zero)));
        if (act.Polls)
        {
            SetTimer("poll", TimeSpan.FromHours(1), new Poll(), TimeSpan.FromHours(1));
        }

        if (act.Deletes)
        {
            Delete();
        }

        if (act.Erases)
        {
            this.Erase();
        }
    }

    public int Handle(Write write)
    {
        Add(write.Text);
        return State.Notes.Count;
    }

    public void Handle(Tick _) => Add("tick");

    public void Handle(Poll _) => Add("poll");

    public void Handle(Answer<Write, int> answer) => Add(answer.IsTimedOut ? "timed out" : "answered");

    public void Handle(Answer<Pay, string> answer)
    {
        if (answer.Request.Refunds && !Exists)
        {
            Call("bank", new Pay($"refund of {answer.Request.Text}"));
            return;
        }

        Add($"paid {answer.Request.Text}");
    }

    private static void If<T>(T? value, Action<T> action)
        where T : class
    {
        if (value is not null)
        {
            action(value);
        }
    }

    private void Add(string note)
    {
        world.Check(note);
        State.Notes.Add(note);
    }
}

public sealed class Circular : BulkJob<ClerkState, Write>
{
    protected override EntityQuery<ClerkState> Receivers(EntityClient entities, Write message) =>
        entities.States<ClerkState>().Scan(_ => true);
}

/// <summary>Clerks in memory, and their operator.</summary>
internal sealed class Office(DiaryApp app, World world) : IAsyncDisposable
{
    public DiaryApp App => app;

    public World World => world;

    public static async Task<Office> StartAsync(Action<ActorPhysicsOptions>? more = null)
    {
        var world = new World();
        DiaryApp app = await DiaryApp.StartWithAsync(
            services => services.UseActorPhysicsInMemory(new FakeTimeProvider()).AddSingleton(world)
                .ReplaceDestinations(effects => effects
                    .AddService<Pay, string>("bank", (pay, _, _) => world.PayAsync(pay.Text))
                    .AddService<Payout>("bank", (payout, _, _) => world.PayAsync(payout.Text))
                    .AddService<Leaflet>("bank", (leaflet, _, _) => world.PayAsync(leaflet.Text))),
            more: physics =>
            {
                physics.AddEntity<Clerk>("clerk").AddEntity<Circular>("circular");
                more?.Invoke(physics);
            });
        return new Office(app, world);
    }

    public async Task ActAsync(Act act, string id = "anna")
    {
        await app.Entities.Get<Clerk>(id).AskAsync(act);
        await app.WaitAsync(allowFailures: true);
    }

    public Task PassAsync(TimeSpan time) =>
        app.Services.AdvanceTimeAsync(time, app.Time.Advance, allowFailures: true, timeout: Eventually.Patience);

    /// <summary>Null if the clerk does not exist.</summary>
    public async Task<string?> NotesAsync(string id = "anna") =>
        await app.Entities.States<ClerkState>().GetAsync(id) is { } state ? string.Join(", ", state.Notes) : null;

    public async Task<string[]> FailuresAsync(string type = "clerk") =>
        [.. (await app.Entities.ReadFailuresAsync(type)).Items.Select(each => each.Reason)];

    public async Task<DeadEffect[]> LettersAsync() =>
        [.. (await OutboxClient.ReadAllAsync(app.Entities.Caller.Client)).Values.SelectMany(page => page.Dead)];

    public async Task<RequeueResult> RequeueAsync(bool force = false)
    {
        RequeueResult[] results = await ForEachOutboxAsync(outbox => outbox.RequeueMatchingAsync(DeadLetterFilter.All, force));
        await app.WaitAsync(allowFailures: true);
        return new RequeueResult(results.Sum(each => each.Requeued), results.Sum(each => each.InDoubt));
    }

    public Task SetPausedAsync(string queue, bool isPaused) => ForEachOutboxAsync(async outbox =>
    {
        await (isPaused ? outbox.PauseAsync(queue) : outbox.ResumeAsync(queue));
        return true;
    });

    public ValueTask DisposeAsync() => app.DisposeAsync();

    private async Task<T[]> ForEachOutboxAsync<T>(Func<OutboxClient, Task<T>> action)
    {
        Client.ActorPhysicsClient client = app.Entities.Caller.Client;
        return await Task.WhenAll((await OutboxClient.ReadAllAsync(client)).Keys.Select(group => action(new OutboxClient(client, group))));
    }
}
