using System.Buffers;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Machines;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas.Prefetching;

/// <summary>
/// Keeps a replica's waits for the disk off its loop. It first runs a step on a fork, on another thread, and drops the result. The real step then
/// finds its rows in memory. Used where the replica may be touched. See docs/design/disk-storage.md.
/// </summary>
internal sealed class Prefetcher(ReplicaActor replica, IEventLoop loop, StorePorts ports)
{
    private const int MaxWaitingQueries = 1024;
    private const int MaxForksPerBatch = PrefetchThreads.Count / 2;

    private readonly LinkedList<Action> _waitingQueries = [];
    private readonly LinkedList<ulong> _open = [];
    private ulong _begun;

    /// <summary>The number of the oldest read that has not ended; null if all have.</summary>
    public ulong? OldestOpen
    {
        get
        {
            lock (_open)
            {
                return _open.First?.Value;
            }
        }
    }

    /// <summary>Running a step twice pays only while reads wait for the disk.</summary>
    public bool IsNeeded => ports.IsDiskSlow() && replica is { IsStopped: false, Engine: { Halt: null, State.IsLogOnly: false } };

    /// <summary>Null for a state in memory, and for a machine that does not allow it.</summary>
    public static Prefetcher? For(ReplicaActor replica, IEventLoop loop) =>
        replica.Engine.State is { IsLogOnly: false, Machine: IPrefetchable, Definition.Disk: { } disk } ? new(replica, loop, disk.Ports) : null;

    /// <param name="read">Gets the fork. A failure is left for the real step to meet.</param>
    /// <param name="then">Runs later, on <paramref name="home"/>.</param>
    public void Run(Action<IReplicatedStateMachine> read, IEventLoop home, Action then)
    {
        StateStore? store = null;
        IReplicatedStateMachine? fork = replica.ReadState(state => ((IPrefetchable)state.Machine).Fork(out store));
        LinkedListNode<ulong> open;
        lock (_open)
        {
            open = _open.AddLast(++_begun);
        }

        ports.Prefetchers.Start(new BlockingJob(ReadAndRelease, _ => then()), home);

        void ReadAndRelease()
        {
            try
            {
                if (fork is not null)
                {
                    read(fork);
                }
            }
            finally
            {
                lock (_open)
                {
                    _open.Remove(open);
                }

                store?.Release();
            }
        }
    }

    /// <summary>Returns false if too many queries wait.</summary>
    /// <param name="then">Also runs if the replica stops first.</param>
    public bool TryRunQuery(byte[] query, Action then)
    {
        if (_waitingQueries.Count == MaxWaitingQueries)
        {
            return false;
        }

        LinkedListNode<Action> waiting = _waitingQueries.AddLast(then);
        Run(fork => fork.Query(query, new ArrayBufferWriter<byte>()), loop, () => End(waiting));
        return true;
    }

    /// <summary>Spreads the commands over several forks, since a disk serves many reads at once. False if none would read.</summary>
    public bool TryRunEntries(ApplyEntries batch, ILoopWork then)
    {
        List<Action<IReplicatedStateMachine>> steps = StepsOf(batch);
        Action<IReplicatedStateMachine>[][] shares = [.. steps.Chunk((steps.Count / MaxForksPerBatch) + 1)];
        int running = shares.Length;
        foreach (Action<IReplicatedStateMachine>[] share in shares)
        {
            Run(fork => Array.ForEach(share, step => step(fork)), loop, EndShare);
        }

        return shares.Length > 0;

        void EndShare()
        {
            if (--running == 0)
            {
                then.RunOnLoop();
            }
        }
    }

    public void OnStopped()
    {
        while (_waitingQueries.First is { } waiting)
        {
            End(waiting);
        }
    }

    private static void Try(IReplicatedStateMachine fork, ApplyContext context, CommandKind kind, byte[] payload)
    {
        var result = new ArrayBufferWriter<byte>();
        if (kind == CommandKind.User)
        {
            fork.Apply(context, payload, result);
        }
        else if (kind == CommandKind.NoteTime)
        {
            (fork as ITimedMachine)?.OnEntryOfTime(context);
        }
        else if (TransactionCodec.TryDecode(payload, out PartOrder? part))
        {
            foreach (TransactionCheck check in part.Checks)
            {
                fork.Query(check.Query.Span, result);
            }

            foreach (ReadOnlyMemory<byte> command in part.Commands)
            {
                fork.Apply(context, command.Span, result);
            }
        }
    }

    private List<Action<IReplicatedStateMachine>> StepsOf(ApplyEntries batch)
    {
        ReplicatedState state = replica.Engine.State;
        List<Action<IReplicatedStateMachine>> steps = [];
        foreach (CommandEntry entry in batch.Entries.Select(item => item.Entry).OfType<CommandEntry>())
        {
            var context = new ApplyContext(state.Applied, Ordinal: default, entry.Time) { MachineVersion = state.MachineVersion };
            for (var reader = new CommandBatchReader(entry.Commands.Span); reader.TryRead(out CommandView command);)
            {
                CommandKind kind = command.Kind;
                if (kind is CommandKind.User or CommandKind.NoteTime or CommandKind.Execute or CommandKind.Prepare)
                {
                    byte[] payload = command.Payload.ToArray();
                    steps.Add(fork => Try(fork, context, kind, payload));
                }
            }
        }

        return steps;
    }

    private void End(LinkedListNode<Action> waiting)
    {
        if (waiting.List is not null)
        {
            _waitingQueries.Remove(waiting);
            waiting.Value();
        }
    }
}
