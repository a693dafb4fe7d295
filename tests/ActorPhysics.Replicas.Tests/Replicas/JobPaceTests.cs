using System.Buffers;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Capacity;

namespace ActorPhysics.Replicas.Tests.Replicas;

public sealed class JobPaceTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    private readonly ClientPressure _pressure = new();

    [Fact]
    public void A_job_rests_while_clients_wait_at_other_groups()
    {
        var job = new Job();
        var machine = new StateMachineDefinition("job", 1, () => job);
        var world = new ReplicaWorld(voters: 1, machine, jobs: new JobPace(_pressure));
        job.OnStep = () => world.Pause(Step);
        world.Elect();
        Assert.InRange(StepsIn(TimeSpan.Zero), 10, int.MaxValue);

        _pressure.OnCall(world.Loop.Now);
        StepsIn(TimeSpan.Zero);
        Assert.Equal(0, StepsIn(7 * Step));
        Assert.Equal(1, StepsIn(2 * Step));

        int StepsIn(TimeSpan time)
        {
            int before = job.Steps;
            world.Loop.Advance(time);
            for (int i = 0; i < 10; i++)
            {
                world.Commit();
            }

            return job.Steps - before;
        }
    }

    [Fact]
    public void The_jobs_of_a_node_rest_in_turn_and_for_at_most_a_second()
    {
        var pace = new JobPace(_pressure);
        var now = MonotonicTime.FromMilliseconds(1000);
        Assert.Equal(now, pace.EndStep(Step, now));

        _pressure.OnCall(now);
        Assert.Equal(now + (4 * Step), pace.EndStep(Step, now));
        Assert.Equal(now + (8 * Step), pace.EndStep(Step, now));
        Assert.Equal(now + TimeSpan.FromSeconds(1), pace.EndStep(100 * Step, now));
    }

    private sealed class Job : IReplicatedStateMachine, ITimedMachine
    {
        public Action OnStep { get; set; } = () => { };

        public int Steps { get; private set; }

        public LogTime NextDue => default;

        public void OnTime(LogTime now)
        {
            Steps++;
            OnStep();
        }

        public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result) =>
            MachineOutcome.Refused;

        public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer) => MachineOutcome.Refused;

        public IStateCapture Capture() => throw new NotSupportedException();

        public void Restore(Stream snapshot) => throw new NotSupportedException();
    }
}
