using ActorPhysics.Akka.Testing;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Benchmarks;

/// <summary>
/// Compares a process with the same handlers written by hand, which keep the same indexes and timeline. Each asks another entity, waits for a delay,
/// and waits for a message or a second delay.
/// </summary>
internal static class StepCost
{
    private const int WarmUpTurns = 3;
    private const int Turns = 7;
    private const int Clerks = 64;

    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    /// <param name="count">Of processes in each turn.</param>
    public static async Task CompareAsync(int count)
    {
        await using TestCluster cluster = await EntityCosts.StartAsync(
            machines => machines.AddEntity<BySteps>("steps").AddEntity<ByHand>("hand").AddEntity<Clerk>("clerk"), shards: 4);
        EntityClient entities = EntityCosts.EntitiesOf(cluster);
        List<double> ratios = [];
        for (int turn = 0; turn < WarmUpTurns + Turns; turn++)
        {
            TimeSpan steps = await RunAsync("steps", turn, entities.States<StepsState>().Where(state => state.OverdueAt != null));
            TimeSpan hand = await RunAsync("hand", turn, entities.States<HandState>().Where(state => state.OverdueAt != null));
            Console.WriteLine($"CPU for each: {steps.TotalMilliseconds / count:F2} ms by steps, {hand.TotalMilliseconds / count:F2} ms by hand");
            ratios.Add(steps / hand);
        }

        Console.WriteLine($"median ratio: {ratios.Skip(WarmUpTurns).Order().ElementAt(Turns / 2):F2}");

        async Task<TimeSpan> RunAsync<TState>(string type, int turn, EntityQuery<TState> open)
            where TState : class
        {
            TimeSpan before = Environment.CpuUsage.TotalTime;
            await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 64 }, async (number, cancellation) =>
                await entities.Get(type, $"{turn}-{number}").AskAsync(new Begin($"{number % Clerks}"), cancellation: cancellation));
            while ((await open.ReadAsync(limit: 1)).Items.Count > 0)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100));
            }

            return Environment.CpuUsage.TotalTime - before;
        }
    }

    private sealed record Begin(string Clerk);

    private sealed record Draw : IRequest<int>;

    private sealed record Approve;

    private sealed record Elapsed;

    private sealed record Entered(string Stage);

    private sealed class ClerkState
    {
        public int Last { get; set; }
    }

    private sealed class Clerk : Entity<ClerkState>
    {
        public int Handle(Draw _) => ++State.Last;
    }

    private sealed class StepsState : ProcessState
    {
        public string Clerk { get; set; } = "";
        public int Number { get; set; }
        public bool IsApproved { get; set; }
    }

    private sealed class BySteps : Process<StepsState>
    {
        public void Handle(Begin begin)
        {
            State.Clerk = begin.Clerk;
            MoveTo(Drawing);
        }

        public void Handle(Approve _) => State.IsApproved = true;

        private bool IsApproved() => State.IsApproved;

        private Step Drawing() => Ask<Clerk>(State.Clerk, new Draw(), then: Resting);

        private Step Resting(Answer<Draw, int> answer)
        {
            State.Number = answer.Reply;
            return After(TimeSpan.Zero, then: Waiting);
        }

        private Step Waiting()
        {
            Send<BySteps>(Id, new Approve());
            return When(IsApproved, then: Done).Or(After(Day, then: Done));
        }

        private Step Done() => End();
    }

    [OrderedIndex(nameof(Stage), nameof(Since))]
    [OrderedIndex(nameof(OverdueAt))]
    private sealed class HandState
    {
        public string Stage { get; set; } = "";
        public DateTimeOffset Since { get; set; }
        public DateTimeOffset? OverdueAt { get; set; }
        public string Clerk { get; set; } = "";
        public int Number { get; set; }
    }

    private sealed class ByHand : Entity<HandState>
    {
        public void Handle(Begin begin)
        {
            State.Clerk = begin.Clerk;
            this.Ask<Clerk>(State.Clerk, new Draw(), Timeout.InfiniteTimeSpan);
            Enter("Drawing");
        }

        public void Handle(Answer<Draw, int> answer)
        {
            State.Number = answer.Reply;
            SetTimer("stage", TimeSpan.Zero, new Elapsed());
            Enter("Resting");
        }

        public void Handle(Elapsed _)
        {
            Send<ByHand>(Id, new Approve());
            SetTimer("stage", Day, new Approve());
            Enter("Waiting");
        }

        public void Handle(Approve _)
        {
            CancelTimer("stage");
            Enter("Done");
        }

        private void Enter(string stage)
        {
            State.Stage = stage;
            State.Since = Now;
            State.OverdueAt = stage == "Done" ? null : Now + Day;
            this.Record(new Entered(stage));
        }
    }
}
