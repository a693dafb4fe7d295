using System.Collections.Concurrent;
using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities;

public sealed record Play(Guid Script);

/// <summary>An entity whose handler is a lambda of the test.</summary>
public sealed class Scripted : Entity<WalletState>
{
    private static readonly ConcurrentDictionary<Guid, Func<Scripted, Task>> Scripts = [];

    public WalletState Data => State;

    public static Play Async(Func<Scripted, Task> script)
    {
        var play = new Play(Guid.NewGuid());
        Scripts[play.Script] = script;
        return play;
    }

    public static Play Sync(Action<Scripted> script) => Async(self =>
    {
        script(self);
        return Task.CompletedTask;
    });

    /// <summary>What <c>List.ForEach</c> makes of an async lambda.</summary>
    public static async void Stray(Func<Task> work) => await work();

    public Task Handle(Play play) => Scripts[play.Script](this);

    public void Tell(string text) => Send<Wallet>("listener", new Note(text));
}
