using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Samples.Orders;

public sealed record AddItem(string Order, string Item);

/// <summary>The event, and the reply to <see cref="AddItem"/>.</summary>
/// <param name="Previous">The last item that the writer knew. The audit checks it, and <paramref name="Writer"/>.</param>
public sealed record ItemAdded(string Item, string? Previous, string Writer);

/// <summary>A plain persistent actor. Nothing in it refers to ActorPhysics.</summary>
public sealed class Order : ReceivePersistentActor
{
    private const int SnapshotEvery = 3;

    private readonly string _incarnation = Guid.NewGuid().ToString("N");
    private readonly List<ItemAdded> _items = [];

    public Order(string id)
    {
        PersistenceId = id;
        Recover<SnapshotOffer>(offer => _items.AddRange((ItemAdded[])offer.Snapshot));
        Recover<ItemAdded>(_items.Add);
        Command<AddItem>(Add);
        Command<SaveSnapshotSuccess>(saved => DeleteSnapshots(new SnapshotSelectionCriteria(saved.Metadata.SequenceNr - 1)));
    }

    public override string PersistenceId { get; }

    private void Add(AddItem command)
    {
        // A customer who got no reply asks again.
        if (_items.Find(added => added.Item == command.Item) is { } known)
        {
            Sender.Tell(known);
            return;
        }

        Persist(new ItemAdded(command.Item, _items.LastOrDefault()?.Item, _incarnation), added =>
        {
            _items.Add(added);
            Sender.Tell(added);
            if (LastSequenceNr % SnapshotEvery == 0)
            {
                SaveSnapshot(_items.ToArray());
            }
        });
    }
}
