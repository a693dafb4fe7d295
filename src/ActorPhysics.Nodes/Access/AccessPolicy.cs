using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Access;

/// <summary>Returns why a client may not send the request, or null.</summary>
internal delegate string? AccessRule(AccessPolicy client, in ClientRequest request, string? group, StateMachineDefinition? machine);

/// <summary>What one client may ask for. A kind of command that is not listed here needs the admin role.</summary>
internal sealed class AccessPolicy(PeerCertificate client, AccessGrant[] grants, GroupId configGroup)
{
    public const string NodesOnly = "only nodes send that";

    /// <summary>
    /// Null if the client may do everything. Without grants that holds on a port without TLS, which is on loopback,
    /// and for a node's own certificate. Any other certificate proves only a name, since its authority may serve
    /// others too.
    /// </summary>
    public static AccessPolicy? For(PeerCertificate client, NodeOptions options)
    {
        if (options.Access.Grants.IsDefaultOrEmpty)
        {
            bool isTrusted = !options.Transport.Tls.Enabled || IsOfNode(client, options);
            return isTrusted ? null : new AccessPolicy(client, [], options.Config.Group);
        }

        AccessGrant[] grants =
            [.. options.Access.Grants.Where(grant => grant.Client == "*" || client.Proves(grant.Client))];
        return new AccessPolicy(client, grants, options.Config.Group);
    }

    /// <summary>
    /// Whether the certificate has the name of a node with any id, since a node that joins is not listed yet.
    /// </summary>
    public static bool IsOfNode(PeerCertificate client, NodeOptions options)
    {
        string cluster = GroupPlan.ClusterOf(options.Cluster).ToString();
        return client.Names.Any(NodeNames.Matcher(options.Transport.Tls.NodeNamePattern, cluster).IsMatch);
    }

    public bool HasGrants => grants.Length > 0;

    private GroupId ConfigGroup => configGroup;

    /// <summary>Returns why the request is refused, or null.</summary>
    /// <param name="group">The name of the request's group; null if this node does not host it.</param>
    /// <param name="machine">That group's machine. Only commands need it.</param>
    public string? Check(in ClientRequest request, string? group, StateMachineDefinition? machine = null) => RequestTable.Of(request.Kind).Access(this, request, group, machine);

    public static AccessRule Anywhere(AccessRole role) => (policy, in _, _, _) => policy.RequireAnywhere(role);

    public static AccessRule InGroup(AccessRole role) => (policy, in _, group, _) => policy.RequireInGroup(role, group);

    public static AccessRule InCluster(AccessRole role) => (policy, in _, _, _) => policy.Require(role);

    public static AccessRule NoRole => (_, in _, _, _) => NodesOnly;

    /// <summary>Every client reads the config group, to find leaders and shards.</summary>
    public static AccessRule ReadsGroup => (policy, in request, group, _) =>
        request.Group == policy.ConfigGroup ? policy.RequireAnywhere(AccessRole.Read) : policy.RequireInGroup(AccessRole.Read, group);

    public static AccessRule InSpace(AccessRole role, string space) => (policy, in _, _, _) => policy.Require(role, space);

    public static AccessRule InGroup(Func<ReadOnlySpan<byte>, AccessRole> roleForOperation) =>
        (policy, in request, group, _) => policy.RequireInGroup(roleForOperation(request.Operation), group);

    public static AccessRule ByCommand => (policy, in request, group, machine) =>
        !CommandView.TryRead(request.Operation, out CommandView command, out _) ? policy.Require(AccessRole.Admin)
        : request.Group == policy.ConfigGroup ? policy.CheckConfigCommand(command)
        : policy.CheckCommand(command, group, machine);

    private static bool Includes(AccessRole held, AccessRole needed) => held == needed || needed switch
    {
        AccessRole.Read => held is AccessRole.Consume or AccessRole.Write or AccessRole.Admin,
        AccessRole.Consume => held is AccessRole.Write or AccessRole.Admin,
        _ => held is AccessRole.Admin,
    };

    private static AccessRole RoleFor(CommandKind kind) => kind switch
    {
        // A snapshot read advances the time of an idle group.
        CommandKind.NoteTime or CommandKind.TrackWrites => AccessRole.Read,
        CommandKind.User or CommandKind.OpenSession or CommandKind.CloseSession or CommandKind.KeepAlive or CommandKind.Execute or CommandKind.Prepare
            or CommandKind.Finish or CommandKind.Probe or CommandKind.Settle or CommandKind.Conclude => AccessRole.Write,
        _ => AccessRole.Admin,
    };

    private static bool IsConsumerCommand(in CommandView command, IConsumedMachine machine) => command.Kind switch
    {
        CommandKind.OpenSession or CommandKind.CloseSession or CommandKind.KeepAlive => true,
        CommandKind.User => machine.IsConsumerCommand(command.Payload),
        _ => false,
    };

    private string? CheckCommand(in CommandView command, string? group, StateMachineDefinition? machine)
    {
        // The usual role is tried first, so that a writer's commands are not decoded here.
        if (RequireInGroup(RoleFor(command.Kind), group) is not { } denial)
        {
            return null;
        }

        // A group that is not hosted here may have any machine.
        IConsumedMachine? consumed = group is null
            ? BuiltInMachines.All.Select(each => each.Consumed).FirstOrDefault(each => each is not null)
            : machine?.Consumed;
        if (consumed is null || !IsConsumerCommand(command, consumed))
        {
            return denial;
        }

        return RequireInGroup(AccessRole.Consume, group) is null ? null : $"{denial} (a stream's consumer needs only the role consume)";
    }

    private string? CheckConfigCommand(in CommandView command) => command.Kind switch
    {
        CommandKind.OpenSession or CommandKind.CloseSession or CommandKind.KeepAlive => RequireAnywhere(AccessRole.Admin),
        CommandKind.User when ConfigCodec.TryRead(command.Payload, out ConfigCommand? order, out _) => order switch
        {
            CreateSpace create => Require(AccessRole.Admin, create.Settings.Name),
            DeleteSpace delete => Require(AccessRole.Admin, delete.Name),
            SetReplicas set => Require(AccessRole.Admin, set.Space),
            ChangeCausalMember change => Require(AccessRole.Admin, change.Space),
            SplitShard split => Require(AccessRole.Admin, split.Space),
            MergeShards merge => Require(AccessRole.Admin, merge.Space),
            DrainNode or RemoveNode or BeginMove or CancelHandoff => Require(AccessRole.Admin),
            RegisterNode register when register == NodeTombstone.For(register.Node) => Require(AccessRole.Admin),
            _ => NodesOnly,
        },
        _ => Require(AccessRole.Admin),
    };

    // The config group names a shard's group "space/shard"; the name of a configured group has no slash.
    // For a group that is not hosted here the router answers NoSuchGroup, which sends the client to another node.
    private string? RequireInGroup(AccessRole role, string? name) =>
        name is null ? RequireAnywhere(role)
        : name.LastIndexOf('/') is > 0 and var slash ? Require(role, space: name.AsSpan(0, slash))
        : Require(role, group: name);

    /// <summary>With neither a space nor a group, the role is needed in the whole cluster.</summary>
    public string? Require(AccessRole role, ReadOnlySpan<char> space = default, string? group = null)
    {
        foreach (AccessGrant grant in grants)
        {
            bool covers = grant.Space is not null ? !space.IsEmpty && space.SequenceEqual(grant.Space) : grant.Group is null || grant.Group == group;
            if (covers && Includes(grant.Role, role))
            {
                return null;
            }
        }

        return $"{Lacks(role)} in {(group is not null ? $"group '{group}'" : space.IsEmpty ? "the whole cluster" : $"space '{space}'")}";
    }

    private string? RequireAnywhere(AccessRole role) => Array.Exists(grants, grant => Includes(grant.Role, role)) ? null : Lacks(role);

    private string Lacks(AccessRole role) => $"the client ({client}) lacks the role {role.ToString().ToLowerInvariant()}";
}
