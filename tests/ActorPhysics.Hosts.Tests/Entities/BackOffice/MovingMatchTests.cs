using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities.Shop;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.Entities.EntityMigrationTests;

namespace ActorPhysics.Hosts.Tests.Entities.BackOffice;

/// <summary>Entities move within an index while a loop reads them.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class MovingMatchTests
{
    // A loop reads up to 1,000 matches whole before it yields the first.
    private static readonly string[] Ids = [.. Enumerable.Range(0, 1100).Select(i => $"{i:0000}")];

    [Fact]
    public async Task A_loop_meets_none_twice_and_misses_none()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone, machines => machines.AddEntity<Holder<Parcel>>("parcel"));
        EntityClient entities = cluster.EntitiesOf(1);
        EntityQuery<Parcel> sent = entities.States<Parcel>().Where(parcel => parcel.IsSent);
        await MoveAllAsync(rank: 1);

        Assert.Equal(Ids, await ReadWhileAllMoveAsync(sent.OrderBy(parcel => parcel.Rank), rank: 2));
        Assert.Equal(Ids, await ReadWhileAllMoveAsync(sent.OrderBy(parcel => parcel.Rank), rank: 0));
        Assert.Equal(Ids, await ReadWhileAllMoveAsync(sent, rank: -1));

        Task MoveAllAsync(int rank) =>
            Task.WhenAll(Ids.Select(id => entities.Get<Holder<Parcel>>(id).AskAsync(new Parcel { IsSent = true, Rank = rank })));

        async Task<List<string>> ReadWhileAllMoveAsync(EntityQuery<Parcel> query, int rank)
        {
            List<string> met = [];
            await foreach ((string id, _) in query.ReadAllAsync())
            {
                met.Add(id);
                if (met.Count == 1)
                {
                    await MoveAllAsync(rank);
                }
            }

            return met;
        }
    }

    [OrderedIndex(nameof(IsSent), nameof(Rank))]
    public sealed class Parcel
    {
        [Indexed] public bool IsSent { get; set; }

        public int Rank { get; set; }
    }
}
