using ActorPhysics.Client;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Clients;

/// <summary>A user of the shipped client. It draws one operation at a time from the workload and records the outcome in the history.</summary>
internal sealed class SimulatedClient(int index, ClientPlan plan, IWorkload workload, IClientWorld world, SeededRandom random)
{
    private const int StrongWatchers = 3;

    private ClientProcess? _process;
    private int _made;
    private int _unknown;
    private bool _isSessionForeign;

    public int Index => index;

    /// <summary>The operation under way, or null.</summary>
    public OperationRecord? Current { get; private set; }

    /// <summary>It has made all its operations.</summary>
    public bool IsDone => _made >= plan.MostOperations && Current is null;

    /// <summary>How often a group did not own the key.</summary>
    public int Redirected { get; private set; }

    /// <summary>How many commands were answered under a session that had moved with their key.</summary>
    public int SessionsShared { get; private set; }

    private bool Watches => index < plan.Watchers;
    private EventQueue Events => world.Clients.Events;

    /// <summary>Begins, and goes on until the world ends.</summary>
    public void Begin()
    {
        if (_made < plan.MostOperations && world.MayBegin)
        {
            _made++;
            _process ??= new ClientProcess($"client {index}", world.Clients, plan, random.Fork()) { Sending = OnSending, Receiving = OnReceiving };
            _process.Watch(OperateAsync(_process.Client));
        }
    }

    private async Task OperateAsync(ActorPhysicsClient client)
    {
        ulong number = world.NextOperationNumber();
        DrawnOperation drawn = workload.Draw(random, index, number, Watches || random.Below(100) < plan.ReadsPercent || !world.MayWrite);

        // An operation with an unknown outcome may take effect at any later time, so the client goes on as another process of the history.
        var operation = new OperationRecord(number, index, index + (_unknown * plan.Count), drawn, drawn.IsQuery ? DrawLevel() : ConsistencyLevel.StrongWrite, Events.Now);
        world.History.Add(Current = operation);
        var before = world.Observatories.ToDictionary(group => group.Key, group => (world.History.KnownIn(group.Key), group.Value.Authority.Latest));

        // Every second client writes as the actors of the Akka.NET host do.
        bool isPatient = index % 2 == 1 && !drawn.IsQuery;
        PendingRequest request = client.PrepareFor(world.TargetOf(drawn), drawn.IsQuery ? RequestKind.Read : RequestKind.Command, drawn.Payload, timeout: null, isPatient);
        request.ReadLevel = drawn.IsQuery ? new ReadLevel(operation.Level) : default;
        try
        {
            Reply<ReadOnlyMemory<byte>> reply = default;
            await world.Clients.AdmitAsync(async () => reply = await client.GetCore().Submit(request, CancellationToken.None).ConfigureAwait(false))
                .ConfigureAwait(false);
            Record(operation, CommandStatus.Applied, reply, before);
        }
        catch (RequestRefusedException refusal) when (refusal is { Outcome: ResponseOutcome.Refused or ResponseOutcome.ResultTooLarge, Reply.Frontier.Group.Value: not 0 })
        {
            Record(operation, refusal.Outcome == ResponseOutcome.Refused ? CommandStatus.Refused : CommandStatus.ResultTooLarge, refusal.Reply, before);
        }
        catch (RequestException failure)
        {
            (operation.Outcome, operation.Completed) = (failure.MayHaveTakenEffect ? RecordedOutcome.Unknown : RecordedOutcome.Fail, Events.Now);
            operation.Status = failure is SessionExpiredException ? CommandStatus.SessionExpired : default;
            _unknown += failure.MayHaveTakenEffect ? 1 : 0;
            world.Clients.Trace?.Note($"{operation}: {failure.Message}");
        }

        Current = null;
        _process!.IsDead = IsDone;
        Events.Plan(Events.Now + random.Exponential(Watches ? plan.ThinkTime / 8 : plan.ThinkTime), Begin);
    }

    private ConsistencyLevel DrawLevel()
    {
        if (Watches)
        {
            bool strongly = plan.LeaseReadsPercent == 0 || index % StrongWatchers == StrongWatchers - 1;
            return strongly ? ConsistencyLevel.StrongRead : ConsistencyLevel.LeaseRead;
        }

        int draw = random.Below(100);
        return draw < plan.FollowerReadsPercent ? ConsistencyLevel.FollowerRead
            : draw < plan.FollowerReadsPercent + plan.LeaseReadsPercent ? ConsistencyLevel.LeaseRead
            : ConsistencyLevel.StrongRead;
    }

    private void OnSending(PendingRequest request)
    {
        OperationRecord operation = Current!;
        operation.Attempts++;
        _isSessionForeign = request.Session is { } own && own.Group != request.Group;
        if (request.Session is { } session)
        {
            (operation.Session, operation.Sequence) = (session.Id, request.Sequence);
            world.History.Commands[(session.Id, request.Sequence)] = operation;
        }
        else
        {
            operation.Level = request.ReadLevel.Level;
        }
    }

    private void OnReceiving(RequestKind kind, ResponseOutcome outcome) => Redirected += outcome == ResponseOutcome.WrongShard ? 1 : 0;

    /// <param name="before">For each group, the highest index known to clients and the highest epoch led when the operation began.</param>
    private void Record(OperationRecord operation, CommandStatus status, in Reply<ReadOnlyMemory<byte>> reply, Dictionary<GroupId, (LogIndex, LeaderEpoch)> before)
    {
        GroupId group = reply.Frontier.Group;
        Observatory observatory = world.Observatories.First(each => each.Key == group).Value;
        (operation.Outcome, operation.Completed, operation.Status, operation.Result) =
            (RecordedOutcome.Ok, Events.Now, status, reply.Result.ToArray());
        (operation.Place, operation.Frontier, operation.TrunkAtCompletion) = (new CommandPlace(reply.Coordinate, reply.Ordinal), reply.Frontier, observatory.Trunk.End.Index);
        (operation.KnownBefore, operation.LedBefore) = before.GetValueOrDefault(group);
        SessionsShared += _isSessionForeign ? 1 : 0;
        observatory.Answered(operation, reply.EncodedProof);
        if (operation.Level != ConsistencyLevel.FollowerRead)
        {
            world.History.Learn(operation.Drawn.IsQuery ? reply.Frontier : reply.Coordinate);
        }
    }
}

/// <summary>What a <see cref="SimulatedClient"/> needs from its run.</summary>
internal interface IClientWorld
{
    ClientNetwork Clients { get; }
    ClientHistory History { get; }
    IEnumerable<KeyValuePair<GroupId, Observatory>> Observatories { get; }

    /// <summary>Whether a client may begin an operation.</summary>
    bool MayBegin { get; }

    /// <summary>Whether that may be a command.</summary>
    bool MayWrite => true;

    ulong NextOperationNumber();

    /// <summary>The group, or the key of a space, that an operation goes to.</summary>
    PartAnchor TargetOf(DrawnOperation operation);
}
