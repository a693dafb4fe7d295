using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Hosts.Tests.Deployments;

/// <summary>A build of an application whose machine adds up its commands.</summary>
internal sealed class Build
{
    private int _applied;

    public int Version { get; init; } = 1;

    /// <summary>What each command is multiplied with.</summary>
    public long Factor { get; init; } = 1;

    /// <summary>The command on which <c>Apply</c> throws.</summary>
    public long? FailsOn { get; init; }

    /// <summary>Whether its snapshots have a further member, which other builds refuse.</summary>
    public bool HasNewFormat { get; init; }

    public bool IsVersioned { get; init; }

    public bool IsOnStore { get; init; }

    /// <summary>Called when a state other than the initial one is captured.</summary>
    public Action? OnCapture { get; init; }

    /// <summary>How many commands this build has applied, on all nodes together.</summary>
    public int Applied => Volatile.Read(ref _applied);

    public void AddTo(StateMachineRegistry machines) => _ = IsOnStore
        ? machines.AddOnStore("sum", store => new StoredSum(this, store), version: Version)
        : machines.Add("sum", () => IsVersioned ? new VersionedSum(this) : new Sum(this), version: Version);

    private long Take(long command)
    {
        Interlocked.Increment(ref _applied);
        return command == FailsOn ? throw new InvalidOperationException("a bug") : command * Factor;
    }

    private class Sum(Build build) : StateMachine<long, long, int, long>
    {
        private long _sum;

        public override long Apply(in ApplyContext context, long command) => _sum += build.Take(command);

        public override long Query(int query) => _sum;

        public override IStateCapture Capture()
        {
            if (_sum != 0)
            {
                build.OnCapture?.Invoke();
            }

            return StateCapture.Json<long[]>(build.HasNewFormat ? [_sum, 0] : [_sum]);
        }

        public override void Restore(Stream snapshot)
        {
            long[] stored = StateCapture.ReadJson<long[]>(snapshot);
            _sum = stored.Length == 1 || build.HasNewFormat ? stored[0] : throw new FormatException("an unknown member");
        }
    }

    private sealed class VersionedSum(Build build) : Sum(build), IVersioned<long, int>
    {
        public int VersionOfCommand(long command) => 1;
    }

    private sealed class StoredSum(Build build, StateStore store) : StateMachine<long, long, int, long>
    {
        public override long Apply(in ApplyContext context, long command)
        {
            store.Put("sum"u8, BitConverter.GetBytes(Query(0) + build.Take(command)));
            return Query(0);
        }

        public override long Query(int query) => store.TryGet("sum"u8, out ReadOnlyMemory<byte> sum) ? BitConverter.ToInt64(sum.Span) : 0;

        public override IStateCapture Capture() => store.Capture();

        public override void Restore(Stream snapshot) => store.Restore(snapshot);
    }
}
