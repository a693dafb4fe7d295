using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Client.Outbox;

/// <summary>
/// Reads what waits in every group. It fails where it would have to leave a group or a range of keys out.
/// </summary>
internal sealed class RewindSurvey(ActorPhysicsClient client, CancellationToken cancellation)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    /// <exception cref="RequestRefusedException">A group does not serve, or keys keep moving.</exception>
    public async Task<SortedDictionary<GroupId, WaitingPage>> ReadAsync(bool withItems)
    {
        var deadline = new TimeLimit(client.Options.Clock, client.Options.RequestTimeout);
        while (true)
        {
            bool isLastAttempt = deadline.IsPast;
            try
            {
                return await TryReadAsync(withItems).ConfigureAwait(false) ?? throw new RequestRefusedException(
                    ResponseOutcome.Unavailable, "A split or merge is under way. Try again once it has ended.");
            }
            catch (RequestRefusedException refusal)
                when (!isLastAttempt && refusal.Outcome is ResponseOutcome.Unavailable or ResponseOutcome.NoSuchGroup)
            {
                await Task.Delay(RetryPause, client.Options.Clock, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Null if keys may have moved meanwhile.</summary>
    private async Task<SortedDictionary<GroupId, WaitingPage>?> TryReadAsync(bool withItems)
    {
        (SortedSet<GroupId> groups, List<ShardMapVersion> maps) = await FindGroupsAsync().ConfigureAwait(false);
        SortedDictionary<GroupId, WaitingPage> pages = [];
        foreach (GroupId[] some in groups.Chunk(16))
        {
            WaitingPage[] read =
                await Task.WhenAll(some.Select(group => ReadGroupAsync(group, withItems))).ConfigureAwait(false);
            foreach ((GroupId group, WaitingPage page) in some.Zip(read))
            {
                pages[group] = page;
            }
        }

        // Keys that move take their work and the mark of its rewind along, so no group may show either meanwhile.
        (SortedSet<GroupId> Groups, List<ShardMapVersion> Maps) later = await FindGroupsAsync().ConfigureAwait(false);
        bool haveStayed = groups.SetEquals(later.Groups) && maps.SequenceEqual(later.Maps);
        return haveStayed && !pages.Values.Any(static page => page.IsMoving) ? pages : null;
    }

    private async Task<WaitingPage> ReadGroupAsync(GroupId group, bool withItems)
    {
        WaitingPage all = await ReadPageAsync(group, withItems ? ByteString.Empty : null).ConfigureAwait(false);
        while (!all.Next.IsEmpty)
        {
            WaitingPage page = await ReadPageAsync(group, all.Next).ConfigureAwait(false);
            all.Items.Add(page.Items);
            all.IsMoving |= page.IsMoving;
            all.Next = page.Next;
        }

        return all;
    }

    private async Task<WaitingPage> ReadPageAsync(GroupId group, ByteString? from) =>
        (await new OutboxClient(client, group) { WaitingFrom = from }.ReadAsync(most: 0, cancellation)
            .ConfigureAwait(false)).Waiting
        ?? throw new RequestRefusedException(
            ResponseOutcome.Refused, $"A node of release 0.6.0 leads {group}. Finish the upgrade first.");

    /// <summary>Only the config group knows of a shard whose nodes are all down, or have yet to import it.</summary>
    private async Task<(SortedSet<GroupId> Groups, List<ShardMapVersion> Maps)> FindGroupsAsync()
    {
        IEnumerable<NodeReport> reports = await client.StatusAsync(cancellation: cancellation).ConfigureAwait(false);
        SortedSet<GroupId> groups = [.. OutboxClient.GroupsIn(reports)];
        List<ShardMapVersion> maps = [];
        NodeStatus[] nodes = [.. reports.Select(static report => report.Status).OfType<NodeStatus>()];
        if (Array.Exists(nodes, node => groups.Any(group => group == node.ConfigGroup)))
        {
            var control = new ControlClient(client);
            foreach (SpaceSummary space in await control.SpacesAsync(cancellation).ConfigureAwait(false))
            {
                if (space.Stage == SpaceStage.Serving
                    && await control.DescribeAsync(space.Settings.Name, cancellation).ConfigureAwait(false) is { } view)
                {
                    groups.UnionWith(view.Map.Shards.Select(static shard => shard.Group));
                    maps.Add(view.Map.Version);
                }
            }
        }

        groups.ExceptWith(nodes.SelectMany(static node => node.Groups)
            .Where(static group => group.Configuration?.FailureModel is Byzantine)
            .Select(static group => group.Group));
        return (groups, maps);
    }
}
