using ActorPhysics.Client;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Clients;

/// <summary>Keeps a shipped client on the simulation's thread, with seeded randomness.</summary>
internal abstract class SimulatedRuntime(SeededRandom random) : ClientRuntime
{
    public override bool IsSimulated => true;

    public abstract override void Post(Action work);

    public override ulong NextId() => random.NextBits();

    public override double NextJitter() => random.Fraction();

    // A cancelled Task.Delay would continue on the thread pool.
    public override Task DelayAsync(TimeSpan delay, TimeProvider clock, CancellationToken cancellation) =>
        Task.Delay(delay, clock, CancellationToken.None).WaitAsync(cancellation);

    public override Task CancelAsync(CancellationTokenSource source)
    {
        var done = new TaskCompletionSource();
        Post(source.Cancel);
        Post(done.SetResult);
        return done.Task;
    }
}
