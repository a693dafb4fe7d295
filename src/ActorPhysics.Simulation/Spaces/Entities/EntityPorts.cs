using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Entities.Server;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>What one simulated process gives the shipped entity runtime: its own client's scheduling, slow handler threads, and a lossy way to other systems.</summary>
internal sealed class EntityPorts(EntityWorkload workload, NodeProcess process, SeededRandom random) : SimulatedRuntime(random.Fork()), IEffectCarrier
{
    private static readonly TimeSpan MeanDelay = TimeSpan.FromMilliseconds(15);

    // The entities whose handlers have yet to run.
    private readonly List<string> _running = [];

    public StateMachineRegistry Machines => process.Node.Version == ProcessVersion.Later ? workload.NextMachines : workload.Machines;

    private SimulatedCluster Cluster => process.Node.Cluster;

    private bool HasFaults => !Cluster.Network.IsHealed && !workload.IsInstant;

    public NodePorts AddTo(NodePorts ports, NodeOptions options)
    {
        ClientOptions client = NodeLinkConnection.OptionsFor(options, ports.Clock, () => process.Core) with
        {
            AttemptTimeout = Cluster.Plan.Clients.AttemptTimeout,
            InlineContinuations = true,
            RandomSeed = random.Below(int.MaxValue),
            Runtime = this,
        };
        var host = new EntityHost(Machines, workload.Services, () => new ActorPhysicsClient(new ClientCore(client))) { RunHandlers = RunHandlers };
        return ports with
        {
            Entities = host,
            Effects = workload.CarrierOf(process) ?? (this, [.. workload.Effects.Names]),
            Store = ports.Store with { StepEnded = workload.Budget.Note },
        };
    }

    public override void Post(Action work) => After(TimeSpan.Zero, work);

    /// <summary>The attempt's time runs from when the provider is reached.</summary>
    public void Carry(EffectDelivery delivery, Action<DeliveryResult> ended) => After(DrawDelay(), () =>
    {
        bool hasEnded = false;
        Task call = CallAsync(delivery, EndOnce);
        if (!call.IsCompleted)
        {
            TimeSpan timeout = delivery.Timeout ?? process.Core.Policies.Of(delivery.Effect.Destination).Timeout;
            After(timeout, () => EndOnce(DeliveryResult.Failed($"no answer within {timeout}")));
        }

        void EndOnce(DeliveryResult result)
        {
            if (!hasEnded)
            {
                hasEnded = true;
                ended(result);
            }
        }
    });

    private async Task CallAsync(EffectDelivery delivery, Action<DeliveryResult> ended)
    {
        DeliveryResult result;
        try
        {
            result = workload.Effects.TryGet(delivery.Effect.Destination, out IEffectDeliverer? deliverer)
                ? await deliverer.DeliverAsync(delivery, delivery.Call?.Aborted ?? CancellationToken.None).ConfigureAwait(false)
                : DeliveryResult.Failed("the destination is not registered");
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            result = DeliveryResult.Failed(fault.Message);
        }

        After(DrawDelay(), () => ended(HasFaults && random.OneIn(5) ? DeliveryResult.Failed("the answer was lost") : result));
    }

    private void RunHandlers(Action work)
    {
        if (EntityHost.EntityOf(work) is not { } entity)
        {
            workload.Tally.Add(EntityHost.IsLocalRead(work) ? "LocalHandler" : "SweptPage");
            After(DrawDelay(), work);
            return;
        }

        workload.Tally.Add("TwoActivations", Cluster.Nodes.Count(node => node.Process?.Entities?._running.Contains(entity) == true));
        workload.Tally.Add(EntityHost.WayOf(work));
        _running.Add(entity);
        After(DrawDelay(), () =>
        {
            _running.Remove(entity);
            work();
        });
    }

    /// <summary>Some delays outlast an election.</summary>
    private TimeSpan DrawDelay()
    {
        if (workload.IsInstant)
        {
            return TimeSpan.Zero;
        }

        return HasFaults && random.OneIn(16)
            ? random.Between(TimeSpan.Zero, Cluster.Plan.Options.ElectionTimeoutMaximum * 2)
            : random.Exponential(MeanDelay);
    }

    private void After(TimeSpan delay, Action work)
    {
        Cluster.Events.RequireOwnThread();
        Cluster.Events.Plan(Cluster.Events.Now + delay, () => process.Act(work));
    }
}
