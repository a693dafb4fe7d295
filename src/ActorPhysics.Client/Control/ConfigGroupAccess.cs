using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Control;

/// <summary>Requests to the config group, which the nodes are asked for where the options do not name it.</summary>
internal static class ConfigGroupAccess
{
    // Of a node that is asked only which group is the config group, no group's status is wanted.
    public static readonly GroupId NoGroup = new(ulong.MaxValue);

    /// <summary>Asks the config group.</summary>
    /// <exception cref="RequestException">It did not answer, or not so that this version understands it.</exception>
    /// <exception cref="ObjectDisposedException">The client is closed.</exception>
    public static async Task<ConfigAnswer> AskAsync(ClientCore core, ConfigQuery query, ReadLevel level, TimeSpan timeout, CancellationToken cancellation)
    {
        PendingRequest request = core.Rent();
        request.Kind = RequestKind.Read;
        request.Group = await FindGroupAsync(core, timeout, cancellation).ConfigureAwait(false);
        request.Payload = ConfigCodec.Encode(query);
        request.ReadLevel = level;
        request.Deadline = core.Now + TimeLimit.Finite(timeout);
        Reply<ReadOnlyMemory<byte>> reply = await core.Submit(request, cancellation, isInternal: true).ConfigureAwait(false);
        return ConfigCodec.TryRead(reply.Result.Span, out ConfigAnswer? answer, out string? refusal) ? answer : throw new ReplyUnreadableException(refusal, default);
    }

    /// <summary>Has the config group decide about a command, once.</summary>
    /// <exception cref="RequestException">As for any command; <see cref="OutcomeUnknownException"/> where nobody can say whether it was decided.</exception>
    public static async Task<ConfigResult> DecideAsync(ClientCore core, ConfigCommand command, TimeSpan timeout, CancellationToken cancellation)
    {
        PendingRequest request = core.Rent();
        request.Kind = RequestKind.Command;
        request.Group = await FindGroupAsync(core, timeout, cancellation).ConfigureAwait(false);
        request.Payload = ConfigCodec.Encode(command);
        request.Deadline = core.Now + TimeLimit.Finite(timeout);
        Reply<ReadOnlyMemory<byte>> reply = await core.Submit(request, cancellation, isInternal: true).ConfigureAwait(false);
        return ConfigCodec.TryRead(reply.Result.Span, out ConfigResult? result, out string? refusal) ? result : throw new ReplyUnreadableException(refusal, reply.Coordinate);
    }

    /// <summary>The config group.</summary>
    /// <exception cref="RequestRefusedException">No node that answers knows of one.</exception>
    public static async Task<GroupId> FindGroupAsync(ClientCore core, TimeSpan timeout, CancellationToken cancellation)
    {
        List<NodeLink> links;
        lock (core.Gate)
        {
            if (core.Spaces.ConfigGroup != default)
            {
                return core.Spaces.ConfigGroup;
            }

            links = [.. core.Links];
        }

        // The short wait keeps one silent node from delaying a refusal. If all are silent, this process may have stalled.
        var deadline = new TimeLimit(core.Options.Clock, timeout);
        TimeSpan attempt = TimeLimit.Finite(timeout) < core.Options.AttemptTimeout ? timeout : core.Options.AttemptTimeout;
        GroupId? answer = await AskNodesAsync(core, links, attempt, cancellation).ConfigureAwait(false);
        if (answer is null && !deadline.IsPast)
        {
            answer = await AskNodesAsync(core, links, deadline.Remaining, cancellation).ConfigureAwait(false);
        }

        if (answer is not { } group || group == default)
        {
            throw new RequestRefusedException(ResponseOutcome.NoSuchGroup, "No reachable node has a config group: the cluster has no spaces.");
        }

        lock (core.Gate)
        {
            core.Spaces.ConfigGroup = group;
        }

        return group;
    }

    /// <returns>The first group that a node names, the default if those that answer have none, and null if no node answers.</returns>
    private static async Task<GroupId?> AskNodesAsync(ClientCore core, List<NodeLink> links, TimeSpan timeout, CancellationToken cancellation)
    {
        GroupId? answer = null;
        var open = links.Select(link => AskForGroupAsync(core, link, timeout)).ToList();
        while (open.Count > 0 && answer.GetValueOrDefault() == default)
        {
            Task<GroupId?> first = await Task.WhenAny(open).WaitAsync(cancellation).ConfigureAwait(false);
            open.Remove(first);
            answer = await first.ConfigureAwait(false) ?? answer;
        }

        return answer;
    }

    /// <returns>Null if the node does not answer.</returns>
    private static async Task<GroupId?> AskForGroupAsync(ClientCore core, NodeLink link, TimeSpan timeout)
    {
        try
        {
            NodeConnection connection = await link.ConnectAsync().ConfigureAwait(false);
            PendingRequest request = core.Rent();
            request.Kind = RequestKind.Status;
            request.Group = NoGroup;
            request.Deadline = core.Now + TimeLimit.Finite(timeout);
            Reply<ReadOnlyMemory<byte>> reply = await core.SubmitTo(connection, request).ConfigureAwait(false);
            return NodeStatus.TryRead(reply.Result.Span, out NodeStatus? status) ? status.ConfigGroup : null;
        }
        catch (Exception trouble) when (trouble is DialException or RequestException or ObjectDisposedException)
        {
            return null;
        }
    }
}
