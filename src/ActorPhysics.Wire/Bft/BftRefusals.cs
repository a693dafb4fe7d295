using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Wire.Bft;

/// <summary>What a Byzantine group does not do, and why. Members sign these texts in replies, so all must have the same.</summary>
internal static class BftRefusals
{
    public const string Unsigned = "a Byzantine group takes only signed requests: pass --public-keys and --signing-key, or set ClientOptions.Credentials (in Akka.NET, the group's client-key)";
    public const string Transactions = "a Byzantine group joins no transaction with other groups and offers no snapshot isolation: both would trust a single node or a crash-tolerant group";
    public const string Membership = "the members of a Byzantine group are fixed by its settings and keys: a move or a change of members would trust a single node or the crash-tolerant config group. 'actorphysics keys replace' replaces a member";
    public const string Recovery = "a Byzantine group has no forced recovery, because that would trust a single node's log: replace a member that lost its disk with 'actorphysics keys replace'";
    public const string Effects = "a Byzantine group delivers no effects, because the receiver would have to trust a single node";
    public const string History = "a Byzantine group shows no history tree, because that would trust each node's word: run 'actorphysics verify' on copies of the data";
    public const string Space = "a space cannot be Byzantine: the crash-tolerant config group places and moves its shards. Name a group with its members and keys in the settings";
    public const string CausalSession = "a Byzantine group takes no part in causal sessions, whose reads would trust a single node: use the strong level";

    /// <summary>Null for a request that the group serves once it is signed. Leave a new kind to the last reason: older members sign that one for it.</summary>
    public static string? Of(in ClientRequest request) => request.Kind switch
    {
        RequestKind.Command => !CommandView.TryRead(request.Operation, out CommandView command, out string? malformed) ? malformed : Of(command),
        RequestKind.Read => !ReadOperation.TryRead(request.Operation, out ReadOperation read) ? "the read is malformed" : Of(read.Level),
        RequestKind.WeakWrite or RequestKind.WeakWriteQuery => "a Byzantine group takes no weak writes, because they would trust a single node",
        RequestKind.TransferLeadership => "the members of a Byzantine group lead in turn, and only a quorum changes the leader: a transfer would trust a single node",
        RequestKind.ChangeMembership or RequestKind.HostReplica or RequestKind.DiscardReplica or RequestKind.RetireGroup or RequestKind.ReplaceLostReplica => Membership,
        RequestKind.RecoverGroup or RequestKind.GroupRecovered => Recovery,
        RequestKind.ReadOutbox => Effects,
        RequestKind.Quarantine => "a Byzantine group quarantines no command, because that would trust a single node: fix the machine and restart the members",
        RequestKind.History => History,
        _ => "a Byzantine group does not serve that request, because it would trust a single node",
    };

    private static string? Of(in CommandView command) => command.Kind switch
    {
        CommandKind.User when command.Session.IsNone => "a Byzantine group takes commands only in a session, because a faulty leader could replay others",
        CommandKind.User or CommandKind.OpenSession or CommandKind.CloseSession or CommandKind.KeepAlive => null,
        CommandKind.Execute or CommandKind.Probe or CommandKind.Finish or CommandKind.Settle or CommandKind.Conclude => null,
        CommandKind.Prepare or CommandKind.TrackWrites or CommandKind.NoteTime => Transactions,
        CommandKind.Outbox => Effects,
        _ => "a Byzantine group takes no orders from a single node or the crash-tolerant config group",
    };

    private static string? Of(ConsistencyLevel level) => level switch
    {
        ConsistencyLevel.StrongRead => null,
        ConsistencyLevel.LeaseRead => "a Byzantine group serves only strong reads: a lease read would trust a single node, the leader",
        ConsistencyLevel.FollowerRead => "a Byzantine group serves only strong reads: a follower read would trust a single node",
        _ => "a Byzantine group serves only strong reads: a bounded, quorum, causal or snapshot read would trust the single node that answers",
    };
}
