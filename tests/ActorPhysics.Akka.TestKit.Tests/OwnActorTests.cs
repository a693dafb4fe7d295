using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.Tests;

/// <summary>A service of <c>AddActorPhysics</c> adds actors of its own in <c>afterNode</c>.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class OwnActorTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-own-actors-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_persistent_actor_keeps_its_events_beside_the_entities()
    {
        Assert.Equal((100, "first"), await RunOnceAsync("first"));
        Assert.Equal((200, "first second"), await RunOnceAsync("second"));
    }

    private async Task<(long Cents, string Notes)> RunOnceAsync(string note)
    {
        await using WebApplication app = WebApplication
            .CreateSlimBuilder(["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None", $"--Physics:DataDirectory={_folder}/node"])
            .AddActorPhysics(
                "bank",
                physics => physics.AddEntity<Account>("account"),
                afterNode: (akka, _) => akka
                    .WithActorPhysicsPersistence()
                    .WithActors((system, registry) => registry.Register<Notebook>(system.ActorOf(Props.Create(() => new Notebook())))))
            .Build();
        await app.StartAsync(CancellationToken.None);
        Balance balance = await app.Services.GetRequiredService<EntityClient>().Get<Account>("anna")
            .AskAsync(new Deposit("anna", 100), cancellation: CancellationToken.None);
        string notes = await app.Services.GetRequiredService<IRequiredActor<Notebook>>().ActorRef
            .Ask<string>(note, TimeSpan.FromMinutes(1), CancellationToken.None);
        await app.StopAsync(CancellationToken.None);
        return (balance.Cents, notes);
    }

    private sealed class Notebook : ReceivePersistentActor
    {
        private readonly List<string> _notes = [];

        public Notebook()
        {
            Recover<string>(_notes.Add);
            Command<string>(note => Persist(note, Keep));
        }

        public override string PersistenceId => "notebook";

        private void Keep(string note)
        {
            _notes.Add(note);
            Sender.Tell(string.Join(' ', _notes));
        }
    }
}
