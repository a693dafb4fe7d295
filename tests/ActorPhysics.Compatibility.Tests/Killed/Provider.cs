using System.Collections.Concurrent;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Compatibility.Tests.Work;
using ActorPhysics.Effects;
using ActorPhysics.Entities;

namespace ActorPhysics.Compatibility.Tests.Killed;

internal sealed record Render(string Name) : IRequest<string>;

internal sealed record Invoice(string Name) : IRequest<string>, IHasSubject
{
    string IHasSubject.Subject => Name;
}

/// <summary>The other systems of the killed nodes. In the writer, the name of a request says how it ends.</summary>
internal sealed class Provider
{
    public const string Logged = "logged";
    public const string Limited = "limited";
    public const string Once = "once";
    public const string Invoices = "invoices";

    /// <summary>The idempotency key of each request's first attempt, by the request's name.</summary>
    public ConcurrentDictionary<string, string> Keys { get; } = [];

    /// <summary>The name of the request in each attempt.</summary>
    public ConcurrentQueue<string> Attempts { get; } = [];

    public ConcurrentQueue<string> Checkpoints { get; } = [];

    public void AddTo(EffectDeliverers effects)
    {
        var patient = new DestinationPolicy { Timeout = TimeSpan.FromMinutes(10) };
        effects.AddService<Render, string>(Logged, RenderAsync).SetPolicy(Logged, patient);
        effects.AddService<Render, string>(Limited, RenderAsync)
            .SetPolicy(Limited, patient with { MaxRunningPerKey = 1 });
        effects.AddService<Render, string>(Once, RenderAsync).SetPolicy(Once, patient with { MaxAttempts = 1 });
        effects.AddService<Invoice, string>(Invoices, (invoice, key, _) => Task.FromResult(Charge(invoice.Name, key)));
    }

    private async Task<string> RenderAsync(Render render, CallAttempt call)
    {
        Note(render.Name, call.IdempotencyKey);
        if (!Office.IsClosed || render.Name.StartsWith("quick", StringComparison.Ordinal))
        {
            return Build.Sign($"{render.Name} #{call.Number} {call.ReadCheckpoint<string>()}".TrimEnd());
        }

        await call.SaveCheckpointAsync($"from {render.Name}");
        Checkpoints.Enqueue(render.Name);
        if (render.Name.StartsWith("slow", StringComparison.Ordinal))
        {
            await Task.Delay(Timeout.Infinite, call.Cancellation);
        }

        throw new RetryLaterException(TimeSpan.FromMinutes(2), "The job still runs.");
    }

    private string Charge(string name, string key)
    {
        Note(name, key);
        if (name.StartsWith("slow", StringComparison.Ordinal))
        {
            Build.FailInWriter();
        }

        return Build.Sign(name);
    }

    private void Note(string name, string key)
    {
        Keys.TryAdd(name, key);
        Attempts.Enqueue(name);
    }
}
