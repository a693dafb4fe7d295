using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Groups;

/// <summary>
/// Checks that a group has really lost its quorum. Every group is leaderless for a moment during an election, and a forced recovery then would split it.
/// </summary>
internal sealed class QuorumProbe(INodeRequests requests, NodeDirectory directory, Func<NodeId, bool> isConnected)
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Asks the nodes that are connected what they have of the group.</summary>
    /// <param name="answer">Called once, on the loop: with the reason why the group may go on by itself, or null.</param>
    public void Ask(LineStatus survivor, Action<string?> answer)
    {
        NodeId[] others = [.. directory.Others.Where(isConnected)];
        var found = new List<GroupStatus>();
        NodeId silent = default;
        int open = others.Length;
        if (open == 0)
        {
            answer(survivor.Configuration.Quorums.IsAssigned ? WhyItGoesOn(survivor, found) : null);
        }

        foreach (NodeId node in others)
        {
            requests.Ask(node, survivor.Group, RequestKind.Status, default, RequestTimeout, reply =>
            {
                if (reply.IsDone && NodeStatus.TryRead(reply.Result.Span, out NodeStatus? status))
                {
                    found.AddRange(status.Groups.Where(group => group.Group == survivor.Group && group.Incarnation == survivor.Incarnation));
                }
                else if (isConnected(node) && survivor.Configuration.Members.Any(member => member.Node == node && member.Votes))
                {
                    silent = node;
                }

                if (--open == 0)
                {
                    answer(WhyItGoesOn(survivor, found) ?? (silent == default ? null : $"{silent} is connected, has a voter, and does not answer: ask again, or stop it"));
                }
            });
        }
    }

    /// <summary>Whether somebody leads, or one of the members that answer can be elected by them, and commit with them.</summary>
    internal static string? WhyItGoesOn(LineStatus survivor, IReadOnlyCollection<GroupStatus> others)
    {
        var members = new List<(ReplicaId Replica, LogPosition Tail, GroupConfiguration Configuration)> { (survivor.Replica, survivor.Tail, survivor.Configuration) };
        foreach (GroupStatus group in others)
        {
            foreach (ReplicaStatus replica in group.Replicas.Where(replica => replica.IsLocal))
            {
                if (replica.Role == ReplicaRole.Leader)
                {
                    return $"the group has a leader: {replica.Replica} on {replica.Node}";
                }

                // A learner votes even before it has heard of its promotion.
                if (replica.Role is ReplicaRole.Starting or ReplicaRole.Follower or ReplicaRole.PreCandidate or ReplicaRole.Candidate or ReplicaRole.Witness or ReplicaRole.Learner)
                {
                    members.Add((replica.Replica, new LogPosition(replica.TailEpoch, replica.Appended), group.Configuration ?? survivor.Configuration));
                }
            }
        }

        if (survivor.Configuration.Quorums.IsAssigned)
        {
            Assignment? known = others.Select(group => group.Assignment).Append(survivor.Assignment).MaxBy(each => each?.Version);
            ReplicaId able = members.Find(member => member.Configuration.MayLead(member.Replica) && known?.IsEligible(member.Replica, member.Tail) != false).Replica;
            return able.IsNone ? null
                : known is null ? "the config group has not said which members are in sync: ask again, and if it has lost its quorum, recover it first"
                : $"{able} is in sync and answers, so the config group can make it primary";
        }

        ReplicaId[] present = [.. members.Select(member => member.Replica)];
        foreach ((ReplicaId candidate, LogPosition tail, GroupConfiguration configuration) in members)
        {
            // An empty founder goes by the founding configuration. Its election would begin a second group, and not continue the survivor's.
            if (tail.Index == LogIndex.Zero && survivor.Tail.Index > LogIndex.Zero)
            {
                continue;
            }

            QuorumSystem quorums = configuration.Quorums;
            ReplicaId[] willing = [.. members.Where(member => member.Tail <= tail).Select(member => member.Replica)];
            if (configuration.MayLead(candidate) && quorums.IsElectionQuorum(quorums.SetOf(willing)) && quorums.IsCommitQuorum(quorums.SetOf(present)))
            {
                return $"{string.Join(", ", present)} answer, and can elect a leader without anybody's help";
            }
        }

        return null;
    }
}
