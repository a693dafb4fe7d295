using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>Reads dead letters as an operator does, by their texts.</summary>
internal static class DeadLetterListing
{
    /// <summary>A letter that a split moves meanwhile is listed at most once.</summary>
    public static async Task<DeadEffect[]> ReadAsync(EntityClient client)
    {
        IEnumerable<OutboxPage> pages =
            (await OutboxClient.ReadAllAsync(TestAccess.ConnectionOf(client), OutboxPage.MostEffects).ConfigureAwait(false)).Values;
        return [.. pages.SelectMany(page => page.Dead).DistinctBy(letter => letter.Effect.Id)];
    }

    public static bool IsFor(this DeadEffect letter, string type, string id) =>
        letter.Reason.StartsWith($"{type}/{id} ", StringComparison.Ordinal);

    /// <summary>How many periods of a timer the letter records.</summary>
    public static long CountPeriods(this DeadEffect letter)
    {
        string firstWord = letter.Reason.Split(": ")[1].Split(' ')[0];
        return letter.Effect.Destination != OwedQueues.Periods ? 0 : firstWord == "It" ? 1 : long.Parse(firstWord, provider: null);
    }
}
