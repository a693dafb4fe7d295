using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes.Upgrade;
using ActorPhysics.Akka.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line;

namespace ActorPhysics.Akka.Nodes;

/// <summary>Asks a node's actor what its replica of a group is at; answered with a <see cref="ReplicaPicture"/>.</summary>
internal sealed record AskReplica(GroupId Group) : IPhysicsMessage;

/// <summary>Asks a node's actor for all its replicas; answered with <see cref="ReplicaPictures"/>.</summary>
internal sealed record AskReplicas : IPhysicsMessage;

/// <summary>The replicas of a node.</summary>
internal sealed record ReplicaPictures(ImmutableArray<ReplicaPicture> Replicas) : IPhysicsMessage;

/// <summary>What a replica is at.</summary>
/// <param name="Node">Where it lives.</param>
/// <param name="Incarnation">How many times it was recovered, here or elsewhere.</param>
/// <param name="EndedBecause">Why it does not run or is halted; null while it runs, or while it is recovered.</param>
/// <param name="Applied">How far its state has been built.</param>
/// <param name="Digest">What the commands and results on the way amount to: equal on every replica at the same place.</param>
public sealed record ReplicaPicture(
    NodeId Node, GroupId Group, ReplicaId Replica, ulong Incarnation, LineRole Role, LeaderEpoch Epoch, NodeId Leader, Coordinate Applied, StateDigest Digest, string? EndedBecause)
    : IPhysicsMessage
{
    /// <summary>The members and quorums that it goes by: with them anybody can prove the certificates that replies carry. Null while it does not run.</summary>
    public GroupConfiguration? Configuration { get; init; }

    /// <summary>Why it no longer takes part in its group, for example because its database went back; null while it does.</summary>
    public string? RetiredBecause { get; init; }

    internal RuleInForce Rule { get; init; }

    internal static ReplicaPicture Of(NodeId node, GroupId group, PersistentGroup? hosted) => hosted switch
    {
        { Actor: { IsStopped: false } replica } => new ReplicaPicture(
            node, group, replica.Replica, hosted.Incarnation, replica.Role, replica.Epoch, replica.LeaderNode, replica.Progress.Applied, replica.Progress.Digest, replica.HaltReason)
        {
            Configuration = replica.Configurations.Newest,
            RetiredBecause = hosted.RetiredBecause,
        },
        _ => new ReplicaPicture(
            node, group, hosted?.Replica ?? default, hosted?.Incarnation ?? 0, LineRole.Starting, default, default, default, default, hosted is null ? "no replica of it lives here" : hosted.StoppedBecause),
    };
}
