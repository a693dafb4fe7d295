using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Client;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core;
using ActorPhysics.Core.Specifications;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Levels;

/// <summary>A causal session that reads and writes at random levels. It moves between two client processes, which share nothing but the token's text.</summary>
internal sealed class SessionClient(int index, LevelWorld world, SeededRandom random)
{
    // Each operation is a process of its own in the history, above those of the other clients.
    private const int FirstProcess = 1_000_000;
    private const int MaxOpenWeakWrites = 3;
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(800);

    private readonly ClientProcess?[] _processes = new ClientProcess?[2];
    private readonly Queue<(OperationRecord Write, WeakWriteTicket Ticket)> _tickets = new();
    private readonly TimeSpan _thinkTime = TimeSpan.FromMilliseconds(random.Between(30, 300));
    private string _token = CausalToken.Empty.ToString();
    private string? _key;
    private OperationRecord? _current;

    public bool IsIdle { get; private set; } = true;

    private EventQueue Events => world.Clients.Events;

    // Often at once, while replicas still lack the last write.
    public void PlanNext() => Events.Plan(Events.Now + (random.OneIn(2) ? TimeSpan.Zero : random.Exponential(_thinkTime)), Begin);

    private void Begin()
    {
        if (world.Run.MayBegin)
        {
            ClientProcess process = _processes[random.Below(_processes.Length)] ??=
                new ClientProcess($"session {index}", world.Clients, world.Plan.Clients with { OperationDeadline = Timeout }, random.Fork()) { Sending = OnSending };
            IsIdle = false;
            process.Watch(RunAsync(process.Client));
        }
    }

    private async Task RunAsync(ActorPhysicsClient plain)
    {
        var session = new CausalSession(CausalToken.Parse(_token));
        await (_tickets.Count > 0 && random.OneIn(5) ? AskFateAsync(plain) : OperateAsync(plain, session)).ConfigureAwait(false);
        (_token, IsIdle) = (session.Token.ToString(), true);
        PlanNext();
    }

    private async Task OperateAsync(ActorPhysicsClient plain, CausalSession session)
    {
        OperationRecord operation = _current = Draw();
        RequestKind kind = operation.Drawn.IsQuery ? RequestKind.Read : operation.Level == ConsistencyLevel.WeakWrite ? RequestKind.WeakWrite : RequestKind.Command;

        // The token would hide a bounded read that is too stale.
        ActorPhysicsClient client = operation.Level == ConsistencyLevel.BoundedStaleness ? plain : plain.WithSession(session);

        // As a process with an old shard map would.
        PartAnchor target = operation.Drawn.IsQuery && random.OneIn(2) && world.StaleOwnerOf(_key!) is { } former ? new("", former, default) : world.Run.TargetOf(operation.Drawn);
        PendingRequest request = client.PrepareFor(target, kind, operation.Drawn.Payload, timeout: null, isPatient: false);
        ReadLevel level = request.ReadLevel = operation.Level == ConsistencyLevel.BoundedStaleness ? DrawBound() : operation.Drawn.IsQuery ? new ReadLevel(operation.Level) : default;
        try
        {
            if (kind == RequestKind.WeakWrite)
            {
                world.WeakWrites.Add(operation);
                Record(operation, await WeakWriteCalls.WriteAsync(client, request, CancellationToken.None).ConfigureAwait(false));
            }
            else
            {
                Record(operation, level, await client.GetCore().Submit(request, CancellationToken.None).ConfigureAwait(false));
            }
        }
        catch (RequestException failure) when (!failure.Message.Contains("causal token", StringComparison.Ordinal))
        {
            (operation.Outcome, operation.Completed) = (failure.MayHaveTakenEffect ? RecordedOutcome.Unknown : RecordedOutcome.Fail, Events.Now);
            world.Clients.Trace?.Note($"{operation}: {failure.Message}");
        }
    }

    private async Task AskFateAsync(ActorPhysicsClient client)
    {
        (OperationRecord write, WeakWriteTicket ticket) = _tickets.Dequeue();
        try
        {
            Record(write, await client.FateAsync(ticket).ConfigureAwait(false));
        }
        catch (RequestTimedOutException)
        {
            _tickets.Enqueue((write, ticket));
        }
    }

    private OperationRecord Draw()
    {
        ConsistencyLevel level = random.Below(10) switch
        {
            0 or 1 when world.Run.MayWrite => ConsistencyLevel.StrongWrite,
            2 when world.Run.MayWrite && _tickets.Count < MaxOpenWeakWrites => ConsistencyLevel.WeakWrite,
            3 or 4 => ConsistencyLevel.QuorumRead,
            5 or 6 => ConsistencyLevel.BoundedStaleness,
            _ => ConsistencyLevel.Causal,
        };
        if (_key is null || random.OneIn(4))
        {
            _key = (world.Space is null ? null : world.Workload.Keys.FirstOrDefault(key => world.StaleOwnerOf(key) is not null)) ?? random.Pick([.. world.Workload.Keys]);
        }

        ulong number = world.Run.NextOperationNumber();
        bool isQuery = level is not (ConsistencyLevel.StrongWrite or ConsistencyLevel.WeakWrite);
        KeyValueSpecification.Operation what = isQuery ? new KeyValueSpecification.Get(_key) : new KeyValueSpecification.Put(_key, $"{number}");
        var drawn = new DrawnOperation(Operation: what, Payload: world.Workload.Encode(what, isQuery), IsQuery: isQuery);
        var operation = new OperationRecord(number, index, FirstProcess + (int)number, drawn, level, Events.Now);
        world.Run.History.Add(operation);
        return operation;
    }

    private ReadLevel DrawBound() => random.OneIn(4) ? ReadLevel.WithinEntries((ulong)random.Between(1, 3)) : ReadLevel.Within(TimeSpan.FromMilliseconds(random.Pick([5, 50, 500, 3000])));

    private void OnSending(PendingRequest request)
    {
        if (request.Session is { } session)
        {
            world.Run.History.Commands[(session.Id, request.Sequence)] = _current!;
        }
    }

    private void Record(OperationRecord operation, ReadLevel asked, in Reply<ReadOnlyMemory<byte>> reply)
    {
        (operation.Outcome, operation.Completed, operation.Status, operation.Result) =
            (RecordedOutcome.Ok, Events.Now, CommandStatus.Applied, reply.Result.ToArray());

        // These levels name the very state that they read, so the judges may try no later one.
        (operation.Place, operation.Frontier, operation.TrunkAtCompletion) = (new CommandPlace(reply.Coordinate, reply.Ordinal), reply.Frontier, reply.Frontier.Index);
        (operation.ProofAge, operation.Proof) = (reply.ProofAge.GetValueOrDefault(), reply.EncodedProof);
        world.Clients.Trace?.Note($"{operation} at {reply.Frontier}");
        if (reply.Level != operation.Level || (asked.MaxLagMs > 0 && reply.ProofAgeMs > asked.MaxLagMs) || (asked.MaxLagEntries > 0 && reply.KnownLagEntries > asked.MaxLagEntries))
        {
            world.ObservatoryOf(reply.Frontier.Group).Report(Symptom.UnprovenRead, InvariantNames.ReadFreshness,
                $"{operation} is answered as {reply.Level}, {reply.ProofAgeMs} ms and {reply.KnownLagEntries} entries behind; it allowed {asked.MaxLagMs} and {asked.MaxLagEntries}");
        }
    }

    private void Record(OperationRecord write, in Reply<WeakWriteStatus> reply)
    {
        (write.Completed, write.Status) = (Events.Now, CommandStatus.Applied);
        write.Outcome = reply.Result.Fate switch
        {
            WeakWriteFate.Applied => RecordedOutcome.Ok,
            WeakWriteFate.Dropped => RecordedOutcome.Fail,
            _ => RecordedOutcome.Unknown,
        };
        world.Clients.Trace?.Note($"{write}: {reply.Result}");
        if (reply.Result.Fate == WeakWriteFate.Applied)
        {
            write.Place = write.Place with { Coordinate = reply.Coordinate };
        }
        else if (reply.Result.Fate == WeakWriteFate.Queued)
        {
            _tickets.Enqueue((write, reply.Result.Ticket));
        }
    }
}
