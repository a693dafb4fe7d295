using System.Collections.Concurrent;
using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>The scheduler of entities on real nodes. Its rules are tested as tables in the tests of the entities' package.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OwedWorkTests
{
    private static readonly ConcurrentDictionary<string, bool> Mended = new();

    [Theory]
    [BothHosts]
    public async Task Timers_messages_and_answers_go_on_while_a_provider_hangs_with_a_full_queue(Host host)
    {
        var recovered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, "effects { timeout = 5 m, max-in-flight = 2, max-backlog = 1500 }")
        {
            Machines = (_, machines) => machines.AddEntity<Customer>("customer"),
            Effects = (_, effects) => effects.AddService<Bill, string>("cards", async (_, _, cancellation) =>
            {
                await recovered.Task.WaitAsync(cancellation);
                return "paid";
            }),
        }.StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(TimeSpan.FromMinutes(2));
        EntityRef customer = entities.Get<Customer>("a");

        // Only a shard with the scheduler takes a calendar timer, so this call waits for that.
        await customer.AskAsync(new Order("ring each second"));
        await customer.AskAsync(new Order("charge", Count: 1501));
        Task oneMore = customer.AskAsync(new Order("charge"));
        int rings = (await UntilAsync(entities, "a", _ => true)).Rings;
        await UntilAsync(entities, "a", state => state.Rings >= rings + 2);
        Assert.False(oneMore.IsCompleted, "The queue is full.");
        await customer.AskAsync(new Order("cancel"));
        await oneMore;

        CustomerState state = await UntilAsync(entities, "a", state => state.Rings >= 2 && state.Notes >= 2 && state.Answers.Count == 2);
        Assert.Equal(["1499 cancelled", "1498 failed"], state.Answers.OrderDescending(StringComparer.Ordinal));
        recovered.SetResult();
        await UntilAsync(entities, "a", state => state.Paid > 0);
    }

    [Theory]
    [BothHosts]
    public async Task Dead_timers_and_messages_take_effect_once_after_a_fix_and_the_expiry_waits_for_them(Host host)
    {
        await using HostCluster cluster =
            await new HostCluster(host, nodes: 1, "effects { max-attempts = 2, min-backoff = 10 ms, max-backoff = 50 ms }")
            {
                Machines = (_, machines) => machines.AddEntity<Customer>("customer"),
            }.StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(TimeSpan.FromMinutes(2));
        await entities.Get<Customer>($"{host}").AskAsync(new Order("fail and expire"));
        await HostCluster.UntilAsync(async () => (await cluster.SucceedsAsync("outbox", "--dead")).Split("a bug").Length == 3);
        Assert.NotNull(await entities.States<CustomerState>().GetAsync($"{host}"));

        Mended[$"{host}"] = true;
        await cluster.SucceedsAsync("outbox", "requeue", "--all");

        await HostCluster.UntilAsync(async () => await entities.States<CustomerState>().GetAsync($"{host}") is null);
        await HostCluster.UntilAsync(async () =>
            (await cluster.SucceedsAsync("outbox")).StartsWith("0 to be delivered, 0 given up", StringComparison.Ordinal));
        Assert.Equal(2, (await entities.States<CustomerState>().GetAsync("ledger"))?.Notes);
    }

    private static async Task<CustomerState> UntilAsync(EntityClient entities, string id, Func<CustomerState, bool> isWanted)
    {
        CustomerState? state = null;
        await HostCluster.UntilAsync(async () => (state = await entities.States<CustomerState>().GetAsync(id)) is not null && isWanted(state));
        return state!;
    }

    public sealed record Order(string What, int Count = 1);

    public sealed record Bill : IRequest<string>;

    public sealed record Ring;

    public sealed record Note;

    public sealed record Refund(string Test);

    public sealed class CustomerState
    {
        public int Rings { get; set; }

        public int Notes { get; set; }

        public int Paid { get; set; }

        public List<string> Answers { get; } = [];
    }

    public sealed class Customer : Entity<CustomerState>
    {
        public void Handle(Order order)
        {
            switch (order.What)
            {
                case "ring each second":
                    SetCronTimer("ring", "* * * * * *", "UTC", new Ring());
                    break;
                case "charge":
                    for (int i = 0; i < order.Count; i++)
                    {
                        Call("cards", new Bill(), new CallOptions { Name = $"{i}", Deadline = i == 1498 ? Now : null });
                    }

                    break;
                case "cancel":
                    CancelCall("1499");
                    break;
                default:
                    SetCronTimer("never", "0 0 29 2 *", "UTC", new Ring());
                    SetTimerAt("refund", Now, new Refund(Id));
                    Send<Customer>("other", new Refund(Id));
                    ExpireAfter(TimeSpan.FromMilliseconds(5));
                    break;
            }
        }

        public void Handle(Ring ring)
        {
            State.Rings++;
            Send<Customer>(Id, new Note());
        }

        public void Handle(Note note) => State.Notes++;

        public void Handle(Refund refund) => Send<Customer>("ledger", Mended.ContainsKey(refund.Test) ? new Note() : throw new IOException("a bug"));

        public void Handle(Answer<Bill, string> answer)
        {
            if (answer.Failure is null)
            {
                State.Paid++;
                return;
            }

            State.Answers.Add($"{answer.Name} {(answer.IsCancelled ? "cancelled" : "failed")}{(answer.IsInDoubt ? " in doubt" : "")}");
        }
    }
}
