using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>Holds the sizes that docs/reference/limits.md gives for planning. Ids and keys are GUIDs, and messages are empty.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class StoredSizeTests : IAsyncLifetime
{
    private const int Count = 200;

    private readonly string _id = Guid.NewGuid().ToString();
    private readonly HostCluster _cluster = new(Host.Standalone, nodes: 1)
    {
        Machines = (_, machines) => machines.AddEntity<Parcel>("parcel"),
        Effects = (_, effects) => effects.AddService<Collect, string>("carrier", (_, _, _) => new TaskCompletionSource<string>().Task),
    };

    private EntityRef Entity => _cluster.EntitiesOf(1).Get<Parcel>(_id);

    public async Task InitializeAsync()
    {
        await _cluster.StartAsync();
        await _cluster.UntilEntitiesAreCurrentAsync();
    }

    public Task DisposeAsync() => _cluster.DisposeAsync().AsTask();

    [Fact]
    public Task A_receipt_takes_about_200_bytes() => AddsAboutAsync(200, () => Entity.AskAsync(new Scan(), Guid.NewGuid().ToString()));

    [Fact]
    public Task An_event_takes_about_220_bytes() => AddsAboutAsync(220, () => Entity.AskAsync(new Report()));

    [Fact]
    public Task A_queued_item_takes_about_220_bytes() => AddsAboutAsync(220, () => Entity.AskAsync(new Ship()));

    /// <summary>Compares with a call that only changes the state.</summary>
    private async Task AddsAboutAsync(int bytes, Func<Task> call)
    {
        long plain = await BytesPerCallAsync(() => Entity.AskAsync(new Scan()));

        Assert.InRange(await BytesPerCallAsync(call) - plain, bytes * 0.9, bytes * 1.1);
    }

    private async Task<long> BytesPerCallAsync(Func<Task> call)
    {
        await call();
        long before = await StateBytesAsync();
        for (int done = 0; done < Count; done++)
        {
            await call();
        }

        return (await StateBytesAsync() - before) / Count;
    }

    private async Task<long> StateBytesAsync() => (await _cluster.StatusAsync(1)).Groups
        .Where(group => group.Name.StartsWith("entities", StringComparison.Ordinal))
        .Sum(group => (long)group.StateBytes);

    public sealed record Scan;

    public sealed record Report;

    public sealed record Ship;

    public sealed record Scanned;

    public sealed record Collect : IRequest<string>;

    public sealed class ParcelState
    {
        public int Scans { get; set; }
    }

    public sealed class Parcel : Entity<ParcelState>
    {
        public void Handle(Scan _) => State.Scans++;

        public void Handle(Report _)
        {
            State.Scans++;
            this.Record(new Scanned());
        }

        public void Handle(Ship _)
        {
            State.Scans++;
            Call("carrier", new Collect());
        }

        public void Handle(Answer<Collect, string> _) => State.Scans++;
    }
}
