using ActorPhysics.Effects;
using ActorPhysics.Entities;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests.Text;

public sealed record Keep<T>(T Value) : IRequest<T>;

public sealed record Echo<T>(T Value) : IRequest<T>;

public sealed record Kept(string? Text, Letter? Letter = null);

public sealed record Fill<T>(T Value, int Times);

public sealed record CallOut<T>(T Value, int Times = 1);

public sealed record AskAround<T>(T Value, int Times);

public sealed record Empty(bool Erases);

public sealed class ShelfState<T>
{
    public T? Value { get; set; }

    public string? Failure { get; set; }
}

/// <summary>Puts a value into every position. Replies go into its list.</summary>
public sealed class Shelf<T> : Entity<ShelfState<T>>
    where T : notnull
{
    private DurableList<T> List => ListOf<T>("list");

    private DurableMap<T> Map => MapOf<T>("map");

    public T Handle(Keep<T> keep)
    {
        State.Value = keep.Value;
        this.Record(new Kept(keep.Value as string, keep.Value as Letter));
        return keep.Value;
    }

    public T Handle(Echo<T> echo) => echo.Value;

    public void Handle(Fill<T> fill)
    {
        for (int i = 0; i < fill.Times; i++)
        {
            Map.Set($"я{List.Count:D4}", fill.Value);
            List.Add(fill.Value);
        }
    }

    public void Handle(CallOut<T> call)
    {
        for (int i = 0; i < call.Times; i++)
        {
            Call("echo", new Echo<T>(call.Value));
        }
    }

    public void Handle(AskAround<T> ask) =>
        this.AskAll<Shelf<T>, Echo<T>>(Enumerable.Range(0, ask.Times).Select(id => ($"{id}", new Echo<T>(ask.Value))), Timeout.InfiniteTimeSpan);

    public void Handle(Answers<Echo<T>, T> answers) => answers.ToList().ForEach(Handle);

    public void Handle(Answer<Echo<T>, T> answer)
    {
        State.Failure ??= answer.Failure;
        if (answer.Failure is null)
        {
            List.Add(answer.Reply!);
        }
    }

    public void Handle(Empty empty)
    {
        List.Clear();
        if (empty.Erases)
        {
            this.Erase();
        }
    }

    internal static Task<DiaryApp> StartAsync(Action<EffectDeliverers>? echo = null, Action<IServiceCollection>? add = null)
    {
        echo ??= effects => effects.AddService<Echo<T>, T>("echo", (request, _, _) => Task.FromResult(request.Value));
        return DiaryApp.StartWithAsync(
            services =>
            {
                services.UseActorPhysicsInMemory(new FakeTimeProvider());
                add?.Invoke(services);
            },
            more: physics => physics.AddEntity<Shelf<T>>("shelf").ConfigureEffects((effects, _) => echo(effects)));
    }
}
