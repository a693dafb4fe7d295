using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Simulation.TestKit;

namespace ActorPhysics.Simulation.Tests.TestKit;

public sealed class LimitedCallSimulationTests
{
    [Fact]
    public void Limited_calls_all_end_and_a_seed_repeats_their_order()
    {
        List<string> limited = Run(limit: 1);

        Assert.Equal(limited, Run(limit: 1));
        Assert.NotEqual(limited, Run(limit: null));
    }

    private static List<string> Run(int? limit)
    {
        List<string> calls = [];
        EntitySimulation.Run(1, 1, () => new EntitySimulation
        {
            Register = machines => machines.AddEntity<Studio>("studio"),
            Effects = new EffectDeliverers().SetPolicy("renderer", new() { MaxRunningPerKey = limit }).AddService<Render, int>("renderer", Note),
            Workload = (entities, random) => entities.Get<Studio>($"s{random.Below(8)}").AskAsync(new Shoot($"k{random.Below(2)}")),
            Check = async entities =>
                Assert.All((await entities.States<Frames>().ListAsync()).Items.Values, frames => Assert.Equal(frames.Shot, frames.Rendered)),
        });
        return calls;

        Task<int> Note(Render render, string idempotencyKey, CancellationToken cancellation)
        {
            calls.Add(idempotencyKey);
            return Task.FromResult(1);
        }
    }

    public sealed record Shoot(string Key);

    public sealed record Render : IRequest<int>;

    public sealed class Frames
    {
        public int Shot { get; set; }

        public int Rendered { get; set; }
    }

    public sealed class Studio : Entity<Frames>
    {
        public void Handle(Shoot shoot)
        {
            if (State.Shot - State.Rendered < 3)
            {
                State.Shot++;
                Call("renderer", new Render(), new CallOptions { LimitKey = shoot.Key, IsUnordered = true });
            }
        }

        public void Handle(Answer<Render, int> answer) => State.Rendered += answer.Reply;
    }
}
