using ActorPhysics.Akka.Configuration;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Membership;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Configuration;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;
using Akka.Event;

namespace ActorPhysics.Akka.Plugins;

/// <summary>Waits until a journal's space serves, and creates it if it is missing. Several systems may do so at once.</summary>
internal sealed class SpaceSetup(ActorPhysicsClient client, StreamJournalSettings settings, ILoggingAdapter log)
{
    private const int DefaultReplicas = 3;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly ControlClient _control = new(client);
    private Exception? _obstacle;

    public async Task RunAsync(Task nodeStarted)
    {
        using var deadline = new CancellationTokenSource(settings.StartTimeout);
        try
        {
            await nodeStarted.WaitAsync(deadline.Token).ConfigureAwait(false);
            while (!await ServesAsync(deadline.Token).ConfigureAwait(false))
            {
                await Task.Delay(Pause, deadline.Token).ConfigureAwait(false);
            }
        }
        catch (Exception ended) when (deadline.IsCancellationRequested && ended is OperationCanceledException or OutcomeUnknownException)
        {
            throw _obstacle ?? new QuorumUnavailableException(settings.Space.Name, new TimeoutException("The cluster or the space is still starting."));
        }
    }

    private async Task<bool> ServesAsync(CancellationToken cancellation)
    {
        SpaceSettings wanted = settings.Space;
        try
        {
            SpaceAnswer answer = await client.AskAsync<SpaceAnswer>(new AskSpace(wanted.Name, default), settings.RequestTimeout, cancellation).ConfigureAwait(false);
            if (_obstacle is QuorumUnavailableException || answer.Summary is not null)
            {
                _obstacle = null;
            }

            if (answer.Summary is { } found)
            {
                WarnOfIgnoredSettings(found);
                return found.Settings.Specification == wanted.Specification
                    ? found.Stage == SpaceStage.Serving
                    : throw new PhysicsConfigurationException($"{settings.Id}.space: '{wanted.Name}' runs the machine {found.Settings.Specification}, not {wanted.Specification}");
            }

            int replicas = wanted.Replicas > 0 ? wanted.Replicas : Math.Min(DefaultReplicas, await CountNodesAsync(cancellation).ConfigureAwait(false));
            ControlResult result = await CreateAsync(wanted with { Replicas = replicas }, cancellation).ConfigureAwait(false);
            if (result.Outcome is ControlOutcome.Refused or ControlOutcome.Conflict)
            {
                // A new cluster refuses until enough of its nodes have registered.
                _obstacle = new PhysicsConfigurationException($"{settings.Id}: the space '{wanted.Name}' cannot be created: {result.Detail}");
            }

            return result.IsSo;
        }
        catch (Exception failure) when (PluginConnection.IsOutage(failure) || failure is ClusterUnreachableException)
        {
            // If no node answers, the reports say why: a refused connection, or a certificate.
            var nodes = await client.SurveyAsync(TimeSpan.FromSeconds(1), cancellation).ConfigureAwait(false);
            if (nodes.TrueForAll(node => node.Status is { } status && status.ConfigGroup == default))
            {
                throw new PhysicsConfigurationException($"{settings.Id}: the cluster has no config group, which spaces need. `actorphysics cluster` has one with --spaces");
            }

            _obstacle = new QuorumUnavailableException(
                wanted.Name, nodes.TrueForAll(node => node.Status is null) ? new ClusterUnreachableException(string.Join(' ', nodes.Select(node => node.Trouble))) : failure);
            return false;
        }
    }

    /// <summary>Defaults ask for nothing, because an operator may have created the space.</summary>
    private void WarnOfIgnoredSettings(SpaceSummary found)
    {
        (SpaceSettings wanted, SpaceSettings stored) = (settings.Space, found.Settings);
        SpaceSettings declared = stored with
        {
            InitialShards = wanted.InitialShards > 1 ? wanted.InitialShards : stored.InitialShards,
            Replicas = wanted.Replicas > 0 ? wanted.Replicas : stored.Replicas,
            Storage = settings.FallsBackToMemory ? stored.Storage : wanted.Storage,
        };
        if (found.Stage == SpaceStage.Serving && IgnoredSpaceSettings.Describe(declared, found) is { } ignored)
        {
            log.Warning("{0}: {1}", settings.Id, ignored);
        }
    }

    private async Task<ControlResult> CreateAsync(SpaceSettings space, CancellationToken cancellation)
    {
        ControlResult result = await _control.CreateSpaceAsync(space, cancellation: cancellation).ConfigureAwait(false);
        if (!settings.FallsBackToMemory || result.Code != RefusalCode.NoDiskStorage)
        {
            return result;
        }

        ControlResult inMemory = await _control.CreateSpaceAsync(space with { Storage = StateStorage.Memory }, cancellation: cancellation).ConfigureAwait(false);
        if (inMemory.Outcome == ControlOutcome.Done)
        {
            log.Warning("The new space '{0}' is durable, but its events must fit into each node's memory: {1}", space.Name, result.Detail);
        }

        return inMemory;
    }

    // The config group's members count even before they register, so a cluster that is still starting never gets too few replicas.
    private async Task<int> CountNodesAsync(CancellationToken cancellation)
    {
        GroupId group = await ConfigGroupAccess.FindGroupAsync(client.GetCore(), settings.RequestTimeout, cancellation).ConfigureAwait(false);
        MembershipView view = await new MembershipClient(client, group).DescribeAsync(cancellation).ConfigureAwait(false);
        return Math.Max(view.Configuration.Members.Length, (await _control.NodesAsync(cancellation).ConfigureAwait(false)).Length);
    }
}
