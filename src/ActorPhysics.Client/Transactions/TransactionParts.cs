using System.Collections.Immutable;
using System.Runtime.InteropServices;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;

namespace ActorPhysics.Client.Transactions;

/// <summary>The steps of a transaction by the groups that are believed to own their keys.</summary>
/// <param name="Handle">Names this try of the transaction.</param>
/// <param name="Orders">One for each part.</param>
/// <param name="Places">Of each command: its part, and its place there.</param>
internal sealed record TransactionParts(TransactionHandle Handle, ImmutableArray<PartOrder> Orders, ImmutableArray<(int Part, int Place)> Places)
{
    /// <param name="id">The transaction.</param>
    /// <param name="steps">Its steps.</param>
    /// <param name="maps">The shard map of each space that they name.</param>
    public static TransactionParts Divide(TransactionId id, IReadOnlyList<TransactionStep> steps, IReadOnlyDictionary<string, ShardMap> maps, LogTime snapshot)
    {
        var parts = new List<Part>();
        var places = ImmutableArray.CreateBuilder<(int, int)>();
        foreach (TransactionStep step in steps)
        {
            GroupId group = step.Space.Length > 0 ? maps[step.Space].Find(step.Key.Span).Group : step.Group;
            int number = parts.FindIndex(part => part.Anchor.Group == group);
            if (number < 0)
            {
                number = parts.Count;
                var key = new SpaceKey(ImmutableCollectionsMarshal.AsImmutableArray(step.Key.ToArray()));
                parts.Add(new Part(new PartAnchor(step.Space, group, key)));
            }

            Part own = parts[number];
            if (step.Check is { } check)
            {
                own.Checks.Add(check);
            }
            else
            {
                places.Add((number, own.Commands.Count));
                own.Commands.Add(step.Command!.Value);
                own.WithoutResult.Add(step.IsWithoutResult ? (byte)1 : (byte)0);
            }
        }

        ImmutableArray<PartAnchor> anchors = [.. parts.Select(part => part.Anchor)];
        ImmutableArray<PartAnchor> told = anchors.Length > 1 ? anchors : [];
        return new TransactionParts(
            new TransactionHandle(id, anchors),
            [
                .. parts.Select((part, number) => new PartOrder(
                    new TransactionPartId(id, new PartNumber((uint)number)), part.Anchor.Key, [.. part.Checks], [.. part.Commands], told)
                {
                    Snapshot = snapshot,
                    WithoutResult = part.WithoutResult.Contains(1) ? part.WithoutResult.ToArray() : default,
                }),
            ],
            places.DrainToImmutable());
    }

    /// <summary>The results of all commands in the order of the steps; empty where a part's are not known.</summary>
    public ImmutableArray<ReadOnlyMemory<byte>> Collect(ImmutableArray<ReadOnlyMemory<byte>>[] byPart) =>
        Places.All(place => place.Place < byPart[place.Part].Length)
            ? [.. Places.Select(place => Orders[place.Part].WantsResultOf(place.Place) ? byPart[place.Part][place.Place] : default)]
            : [];

    private sealed record Part(PartAnchor Anchor)
    {
        public List<TransactionCheck> Checks { get; } = [];

        public List<ReadOnlyMemory<byte>> Commands { get; } = [];

        public List<byte> WithoutResult { get; } = [];
    }
}
