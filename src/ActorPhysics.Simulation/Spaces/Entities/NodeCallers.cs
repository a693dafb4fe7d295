using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>
/// Reads <see cref="Probe"/> entities through the nodes' own clients, which use the local replicas, and adds the results to the judged history.
/// Nobody waits for such a read, since it ends with its process.
/// </summary>
/// <param name="watch">Fails the run if the task throws.</param>
internal sealed class NodeCallers(SpaceRun run, ProbeHistory history, ProbeObservations seen, Tally tally, Action<Task> watch)
{
    private const ulong Purpose = 261;

    private static readonly TimeSpan MeanPause = TimeSpan.FromMilliseconds(30);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly SeededRandom _random = SeededRandom.For(run.Plan.World.Seed, Purpose);
    private int _left = 300;

    public void Start() => run.After(run.Plan.World.Options.ElectionTimeoutMaximum, Next);

    private void Next()
    {
        if (!run.MayBegin || _left-- == 0)
        {
            return;
        }

        NodeProcess? process = _random.Pick(run.Nodes).Process;
        process?.Act(() => watch(ReadAsync(process)));
        run.After(_random.Exponential(MeanPause), Next);
    }

    private async Task ReadAsync(NodeProcess process)
    {
        if (process.Core is not { AttachedEntities: not null, Ports.Entities: EntityHost host })
        {
            return;
        }

        bool isLater = process.Node.Version == ProcessVersion.Later;
        EntityClient client = host.Client.WithTimeout(Timeout);
        TestAccess.WatchLocalReads(client, end => tally.Add(isLater ? $"{end}InLaterBuild" : end));
        try
        {
            await (isLater ? ReadAsync<NextProbe, NextProbeState>(client) : ReadAsync<Probe, ProbeState>(client)).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is (RequestException and not EntityException) or ObjectDisposedException)
        {
            run.Trace?.Note($"a caller on {process.Node.Node} hears: {failure.Message}");
        }
    }

    private async Task ReadAsync<TEntity, TState>(EntityClient client)
        where TEntity : Entity<TState>
        where TState : ProbeState, new()
    {
        string id = _random.Pick(history.Ids);
        int began = history.Next();
        switch (_random.Below(4))
        {
            case 0:
                TState? state = await client.States<TState>().GetAsync(id).ConfigureAwait(false);
                Note(began, id, state?.Writer ?? 0);
                break;
            case 1:
                EntityPage<TState> page = await client.States<TState>().ListAsync().ConfigureAwait(false);
                Note(began, id, page.Items.GetValueOrDefault(id)?.Writer ?? 0);
                break;
            default:
                int number = await client.Get<TEntity>(id).AskAsync(new ProbeCall(began, Step: 0, ProbeAction.Read)).ConfigureAwait(false);
                Note(began, id, history.Runs[number].Parent);
                break;
        }
    }

    /// <summary>A read that ends during the audit could show a state that the audit's feed has yet to reach.</summary>
    private void Note(int began, string id, int state)
    {
        if (seen.Feed.Token is null)
        {
            seen.Reads.Add(new ProbeRead(began, history.Next(), id, state));
        }
    }
}
