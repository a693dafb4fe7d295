using System.Runtime.CompilerServices;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Cli.Bench;

/// <summary>Increments a <see cref="Counter"/> by random amounts through the typed client.</summary>
internal sealed class CounterWorkload(GroupId group) : IBenchWorkload
{
    public string Name => "counter";

    public IReadOnlyList<string> Operations { get; } = ["increment"];

    public async Task PrepareAsync(ActorPhysicsClient client, CancellationToken cancellation)
    {
        try
        {
            await CounterOf(client).QueryAsync(new Total(), cancellation: cancellation).ConfigureAwait(false);
        }
        catch (RequestRefusedException refusal)
        {
            throw new ArgumentException($"--group must name a group with machine = counter: {refusal.Message}", refusal);
        }
    }

    public IWorkloadClient CreateClient(ActorPhysicsClient client, int number) => new Incrementer(CounterOf(client), new Random(number));

    private MachineClient<Increment, long, Total, long> CounterOf(ActorPhysicsClient client) => new(client, group, CounterJson.Default);

    private sealed class Incrementer(MachineClient<Increment, long, Total, long> counter, Random random) : IWorkloadClient
    {
        public ValueTask<Reply<ReadOnlyMemory<byte>>> RunAsync(out int kind)
        {
            kind = 0;
            return IncrementAsync();
        }

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        private async ValueTask<Reply<ReadOnlyMemory<byte>>> IncrementAsync()
        {
            await counter.ApplyAsync(new Increment(random.Next(1_000_000))).ConfigureAwait(false);
            return default;
        }
    }
}
