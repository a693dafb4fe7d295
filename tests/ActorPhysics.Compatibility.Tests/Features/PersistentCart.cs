using ActorPhysics.Akka;
using ActorPhysics.Akka.Plugins;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace ActorPhysics.Compatibility.Tests.Features;

/// <summary>A persistent actor on the ActorPhysics plugins, in an actor system that is only a client. It replaces its first two events by a snapshot.</summary>
internal sealed class PersistentCart : IAsyncDisposable
{
    private const string Tag = "added";

    private readonly ActorSystem _system;

    public PersistentCart(FeatureCluster cluster) => _system = ActorSystem.Create("application", ConfigurationFactory.ParseString($$"""
        akka.loglevel = ERROR
        akka.extensions = ["ActorPhysics.Akka.ActorPhysicsPersistence, ActorPhysics.Akka"]
        akka.persistence {
          journal.plugin = "{{ActorPhysicsPersistence.JournalId}}"
          snapshot-store.plugin = "{{ActorPhysicsPersistence.SnapshotStoreId}}"
          journal.actorphysics {
            contact-points = [{{string.Join(", ", cluster.ContactPoints.Select(address => $"\"{address}\""))}}]
            request-timeout = 2 m, start-timeout = 2 m, recovery-event-timeout = 2 m
          }
        }
        """));

    /// <summary>Recovers the actor and adds the items.</summary>
    /// <returns>Its state, with what came from the snapshot in brackets.</returns>
    public async Task<string> AddAsync(params string[] items)
    {
        await ActorPhysicsPersistence.Get(_system).ReadyAsync();
        IActorRef cart = _system.ActorOf(Props.Create(() => new Cart()));
        foreach (string item in items)
        {
            await cart.Ask<string>(item, FeatureCluster.Timeout);
        }

        return await cart.Ask<string>(Cart.Show, FeatureCluster.Timeout);
    }

    public async Task<string> TaggedEventsAsync() => string.Join(' ', await _system.ReadJournalFor<ActorPhysicsReadJournal>(ActorPhysicsPersistence.ReadJournalId)
        .CurrentEventsByTag(Tag, Offset.NoOffset())
        .Select(envelope => $"{envelope.SequenceNr}:{envelope.Event}")
        .RunWith(Sink.Seq<string>(), _system.Materializer()));

    public async ValueTask DisposeAsync() => await _system.Terminate();

    private sealed class Cart : ReceivePersistentActor
    {
        public const string Show = "?";

        private string _items = "";
        private IActorRef _waiting = ActorRefs.Nobody;

        public Cart()
        {
            Recover<SnapshotOffer>(offer => _items = $"[{offer.Snapshot}]");
            Recover<string>(item => Add(item));
            Command<string>(command => command == Show, _ => Sender.Tell(_items));
            Command<string>(item => Persist(new Tagged(item, [Tag]), _ =>
            {
                Add(item);
                _waiting = Sender;
                if (LastSequenceNr == 2)
                {
                    SaveSnapshot(_items);
                }
                else
                {
                    _waiting.Tell(_items);
                }
            }));
            Command<SaveSnapshotSuccess>(saved => DeleteMessages(saved.Metadata.SequenceNr));
            Command<DeleteMessagesSuccess>(_ => _waiting.Tell(_items));
        }

        public override string PersistenceId => "cart";

        private void Add(string item) => _items = $"{_items} {item}".TrimStart();
    }
}
