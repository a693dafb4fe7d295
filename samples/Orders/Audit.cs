using System.Text.Json;
using ActorPhysics.Akka.Plugins;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace ActorPhysics.Samples.Orders;

/// <summary>Compares the journal with what customers were told.</summary>
internal static class Audit
{
    public static async Task<bool> RunAsync(ShopSettings settings, AddItem[] acknowledged)
    {
        using var system = ActorSystem.Create("audit", $"""
            akka.loglevel = error
            akka.persistence.journal.actorphysics.contact-points = {JsonSerializer.Serialize(settings.ClientAddresses)}
            akka.persistence.journal.actorphysics.request-timeout = 1 m
            """);
        var journal = system.ReadJournalFor<ActorPhysicsReadJournal>(ActorPhysicsReadJournal.Identifier);
        IReadOnlyList<EventEnvelope> events = await journal.CurrentAllEvents().RunWith(Sink.Seq<EventEnvelope>(), system.Materializer());
        ILookup<string, ItemAdded> orders = events.ToLookup(envelope => envelope.PersistenceId, envelope => (ItemAdded)envelope.Event);

        int lost = acknowledged.Count(command => orders[command.Order].All(added => added.Item != command.Item));
        int duplicates = events.Count - orders.Sum(order => order.DistinctBy(added => added.Item).Count());
        int interleaved = orders.Count(order => !IsOneHistory(order));
        bool passed = lost + duplicates + interleaved == 0;
        Console.WriteLine($"""

            Audit of {events.Count} events in {orders.Count} orders
              acknowledged events              {acknowledged.Length}
              orders that changed writer       {orders.Count(order => order.First().Writer != order.Last().Writer)}
              acknowledged events lost         {lost}
              events stored twice              {duplicates}
              orders with interleaved writers  {interleaved}
            Audit {(passed ? "passed" : "FAILED")}.
            """);
        return passed;
    }

    // Each writer knew the event before its own, and no writer came back after another.
    private static bool IsOneHistory(IEnumerable<ItemAdded> order)
    {
        HashSet<string> writers = [];
        return order.Zip(order.Prepend<ItemAdded?>(null), (added, before) => added.Previous == before?.Item && (added.Writer == before?.Writer || writers.Add(added.Writer)))
            .All(follows => follows);
    }
}
