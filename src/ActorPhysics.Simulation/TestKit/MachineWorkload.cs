using System.Buffers;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.TestKit.Trials;
using ActorPhysics.Simulation.Workloads;

namespace ActorPhysics.Simulation.TestKit;

/// <summary>What simulated clients do with a user's machine, and who judges the answers.</summary>
internal sealed class MachineWorkload<TCommand, TResult, TQuery, TAnswer>(TestSetup<TCommand, TResult, TQuery, TAnswer> setup, int version) : IVersionedWorkload
{
    private ReplicatedState Leader => field ??= new LoneReplica(Machine).State;

    public string Name => setup.Name;
    public StateMachineDefinition Machine { get; } = setup.Define(setup.Create, version);
    public bool HasQueries => setup.Ask is not null;
    public bool IsVersioned => Leader.IsVersioned;

    /// <summary>The first command that was drawn and needs a higher version than the machine has. A run that drew it counts for nothing.</summary>
    public (object Command, int Version)? TooNew { get; private set; }

    public bool WaitsForRaise(ClientHistory history)
    {
        int raised = TrunkJudge.VersionAfter(history.Trunk);
        return history.Operations.Any(operation => !operation.Drawn.IsQuery && Script.VersionOf(Leader, operation.Drawn) > raised);
    }

    public DrawnOperation Draw(SeededRandom random, int client, ulong number, bool read)
    {
        var payload = new ArrayBufferWriter<byte>();
        if (read && setup.Ask is { } ask)
        {
            TQuery query = ask(random, client, number);
            setup.Codecs.Query.Encode(query, payload);
            return new DrawnOperation(query!, payload.WrittenSpan.ToArray(), IsQuery: true);
        }

        TCommand command = setup.Draw!(random, client, number);
        setup.Codecs.Command.Encode(command, payload);
        var drawn = new DrawnOperation(command!, payload.WrittenSpan.ToArray(), IsQuery: false);
        if (IsVersioned && Script.VersionOf(Leader, drawn) is { } needed && needed > version)
        {
            // A leader holds back only what a later raise will admit, so this command must not reach it.
            TooNew ??= (drawn.Operation, needed);
            throw new InvalidOperationException($"{command} needs version {needed}, and the machine has version {version}.");
        }

        return drawn;
    }

    public Judgement Judge(ClientHistory history)
    {
        StateMachine<TCommand, TResult, TQuery, TAnswer> machine = setup.Create();
        var model = new MachineModel<TCommand, TResult, TQuery, TAnswer>(machine, setup.Define(() => machine, version).Create(), setup.Rules);
        return new Judgement(new TrunkJudge(setup.Specify is { } specify ? specify(model) : model, history).Judge());
    }
}
