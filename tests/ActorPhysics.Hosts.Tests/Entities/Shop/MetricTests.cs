using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class MetricTests
{
    [Theory]
    [BothHosts]
    public async Task Calls_conflicts_and_sizes_are_measured_by_type_and_request(Host host)
    {
        string type = $"measured-{host}".ToLowerInvariant();
        ConcurrentQueue<(string Series, double Value)> measured = [];
        void Note(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
        {
            if (tags is [{ Value: string name }, .. var others] && name == type)
            {
                measured.Enqueue(($"{instrument.Name.Split('.')[2]} {string.Join(' ', others.ToArray().Select(tag => tag.Value))}", value));
            }
        }

        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name.StartsWith("actorphysics.entity.", StringComparison.Ordinal))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Note(instrument, value, tags));
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Note(instrument, value, tags));
        listener.Start();
        await using HostCluster cluster = await Customers.StartAsync(host, machines => machines.AddEntity<Customer>(type));
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Customers.Patience);
        EntityRef customer = entities.Get<Customer>("a");

        await Assert.ThrowsAsync<RefusedException>(() => customer.AskAsync(new Rename("bad")));
        await Assert.ThrowsAsync<EntityException>(() => customer.AskAsync(new Reveal("last line")));
        await customer.AskAsync(new Rename("Anna"));
        EntityClient remote = EntityClient.Remote(await cluster.ConnectAsync()).WithTimeout(Customers.Patience);
        await Assert.ThrowsAsync<EntityException>(() => remote.Get(type, "a").AskAsync(new Noted(1)));

        var loaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var overtaken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task transaction = entities.TransactAsync(async each =>
        {
            each.Name = type;
            await each.Get<Customer>("a").AskAsync(new Note(From: 0, Count: 0, NumberedLines: 1));
            loaded.TrySetResult();
            await overtaken.Task;
        });
        await loaded.Task.WaitAsync(Customers.Patience);
        await customer.AskAsync(new Rename("Anne"));
        overtaken.SetResult();
        await transaction;
        await Assert.ThrowsAsync<RequestTimedOutException>(() => entities.WithTimeout(TimeSpan.FromSeconds(1))
            .TransactAsync(each =>
            {
                each.Name = type;
                return new TaskCompletionSource().Task;
            }));

        string[] expected =
        [
            "call $unknown client failed", "call Note transaction done", "call Rename client done", "call Rename client refused",
            "call Reveal client failed", "conflicts $transaction", "state Rename", "transaction done",
            "transaction failed",
        ];
        Assert.Equal(expected, measured.Select(each => each.Series).Distinct().Order(StringComparer.Ordinal));
        Assert.All(measured.Where(each => each.Series == "state Rename"), each => Assert.InRange(each.Value, 3000, 3200));
    }
}
