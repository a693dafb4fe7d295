using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Bft;
using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Nodes.Configuration;

/// <summary>
/// Checks what single values cannot show: that the parts of a configuration fit together.
/// </summary>
internal sealed class NodeOptionsValidator(NodeOptions options, SettingFindings findings)
{
    // What a frame or a record needs beside the bytes it carries: coordinates, sessions, lengths.
    public const int OverheadBytes = 64 * 1024;

    private const string Root = NodeOptions.SectionName;
    private const string Nodes = $"{Root}.cluster.nodes";
    private const string ClientAddress = $"{Root}.node.client-address";
    private const string GroupDefaults = $"{Root}.group-defaults";
    private const string Protocol = $"{Root}.protocol";
    private const string Transport = $"{Root}.transport";
    private const string VolatileJournal = "crash-recovery needs a journal that survives the process; journal.kind is memory";

    public void Validate()
    {
        RawTextChecks.Run(options, findings);
        CheckCluster();
        CheckGroups();
        BftSettingRules.Check(options, findings);
        CheckConfigGroup();
        CheckSpaces();
        AuthorityChecks.Run(options, findings);
        ArchiveChecks.Run(options, findings);
        CheckEffects();
        RequireUnique(options.Effects.Policies, policy => policy.Name, PolicyChecks.Key, "name");
        PolicyChecks.Run(options.Effects.Policies, findings);
        CheckTiming();
        CheckAccess();
        Require(
            options.Snapshots.DropMembers.All(member => member.Split(':', 2) is [{ Length: > 0 }, { Length: > 0 }]),
            "each entry is a machine's name and a stored path, such as \"bank:accounts[].note\"",
            $"{Root}.snapshots.drop-members");
        if (!findings.IsAkka || options.Node.ClientAddress is not null || options.Http.UsesTls)
        {
            CheckTransportTiming();
            CheckSizes();
        }

        CheckSecurity();
    }

    private void CheckCluster()
    {
        IReadOnlyList<ClusterNodeSettings> nodes = options.Cluster.Nodes;
        RequireUnique(nodes, node => node.Id.Value, Nodes, "id");
        RequireUnique(nodes, node => node.Name, Nodes, "name");
        RequireUnique(nodes, node => node.Address, Nodes, "address");
        Require(findings.IsAkka || options.Cluster.Discovery is null, "is for Akka.NET nodes", $"{Root}.cluster.discovery");
        if (options.Node.ClientAddress is { } forClients)
        {
            Require(findings.IsAkka, "is for Akka.NET nodes; a standalone node serves clients at its address in cluster.nodes", ClientAddress);
            Require(forClients.Port == 0 || nodes.All(node => node.Address != forClients), $"{forClients} is taken by a node; clients need a port of their own", ClientAddress);
        }

        if (nodes.Count == 0)
        {
            findings.Conflict("a cluster has at least one node", Nodes);
        }
        else if (!nodes.Any(node => node.Id == options.Node.Id))
        {
            string known = string.Join(", ", nodes.Select(node => node.Id.Value).Order());
            findings.Conflict($"node {options.Node.Id.Value} is not in {Nodes}, which has: {known}", $"{Root}.node.id", Nodes);
        }

        for (int i = 0; i < nodes.Count; i++)
        {
            Advise(nodes[i].Address.Port != 0 || nodes.Count == 1, "port 0 can be found by no other node", $"{Nodes}[{i}].address");
        }
    }

    private void CheckEffects()
    {
        const string Destinations = $"{Root}.effects.destinations";
        RequireUnique(options.Effects.Destinations, destination => destination.Name, Destinations, "name");
        for (int i = 0; i < options.Effects.Destinations.Length; i++)
        {
            EffectDestinationSettings destination = options.Effects.Destinations[i];
            bool isWeb = Uri.TryCreate(destination.Url, UriKind.Absolute, out Uri? address) && address.Scheme is "http" or "https";
            Require(isWeb, "effects are posted to an address that begins with http:// or https://", $"{Destinations}[{i}].url");
            Require(
                destination.Certificate is null == destination.Ca is null,
                "certificate and ca belong together: one says who this node is, the other whom it believes",
                $"{Destinations}[{i}].certificate",
                $"{Destinations}[{i}].ca");
            Require(
                !isWeb || destination.Certificate is null || address!.Scheme == Uri.UriSchemeHttps,
                "a certificate is shown only where the address begins with https://",
                $"{Destinations}[{i}].certificate",
                $"{Destinations}[{i}].url");
        }
    }

    private void CheckGroups()
    {
        const string Groups = $"{Root}.groups";
        if (options.Groups.IsEmpty && !findings.IsAkka)
        {
            findings.Conflict("a node without a group has nothing to do", Groups);
        }

        RequireUnique(options.Groups, group => group.Id.Value, Groups, "id");
        RequireUnique(options.Groups, group => group.Name, Groups, "name");
        for (int i = 0; i < options.Groups.Length; i++)
        {
            string key = $"{Groups}[{i}]";
            GroupSettings group = options.Groups[i];
            CheckMembers(group, $"{key}.members");
            CheckQuorum(group, $"{key}.quorum");
            if (group.FailureModel == GroupFailureModel.CrashRecovery && options.Journal.Kind == JournalKind.Memory)
            {
                findings.Conflict(
                    DesignPoint.FailureModel.Refusal(VolatileJournal),
                    $"{key}.failure-model",
                    $"{Root}.journal.kind",
                    GroupDefaults);
            }
        }
    }

    private void CheckMembers(GroupSettings group, string key)
    {
        // "All nodes" would be another founding once a node is added.
        Require(
            !findings.IsAkka || !group.Members.IsEmpty,
            DesignPoint.Membership.Refusal($"'{group.Name}' must name its founding members, such as members = [1, 2, 3]; they stay as they are when nodes are added"),
            key);
        HashSet<NodeId> seen = [];
        for (int i = 0; i < group.Members.Length; i++)
        {
            NodeId member = group.Members[i];
            if (!seen.Add(member))
            {
                findings.Conflict(DesignPoint.Membership.Refusal($"node {member.Value} is a member twice"), $"{key}[{i}]");
            }
            else if (!options.Config.IsOn && options.Cluster.Discovery is null && !options.Cluster.Nodes.Any(node => node.Id == member))
            {
                findings.Conflict($"node {member.Value} is not in {Nodes}", $"{key}[{i}]", Nodes);
            }
        }
    }

    // Its founding must not depend on whose settings are read: two clusters would grow from one.
    private void CheckConfigGroup()
    {
        const string Config = $"{Root}.config";
        const string ConfigGroup = $"{Config}.group";
        if (!options.Config.IsOn)
        {
            return;
        }

        foreach ((int index, GroupSettings group) in options.Groups.Index())
        {
            if (options.Cluster.Discovery is null && group.Members.Contains(options.Node.Id) && 2 * options.Cluster.Nodes.Count(node => group.Members.Contains(node.Id)) <= group.Members.Length)
            {
                findings.Warn($"{Root}.groups[{index}].members", $"{Nodes} lists no majority of them: the group is founded only when the others report");
            }
        }

        for (int i = 0; i < options.Groups.Length; i++)
        {
            Require(
                !options.Groups[i].Members.IsEmpty,
                DesignPoint.Membership.Refusal("with a config group every group names its founding members: the nodes' lists of nodes may differ"),
                $"{Root}.groups[{i}].members",
                ConfigGroup);
        }

        GroupSettings? config = options.Groups.FirstOrDefault(group => group.Id == options.Config.Group);
        if (config is null)
        {
            findings.Conflict($"group {options.Config.Group.Value} is not in {Root}.groups", ConfigGroup, $"{Root}.groups");
            return;
        }

        Require(
            config.Machine == ConfigSettings.MachineName,
            $"the config group's machine is {ConfigSettings.MachineName}, not {config.Machine}",
            $"{Root}.groups[{options.Groups.IndexOf(config)}].machine",
            ConfigGroup);

        // Any other node will do as a seed, since all founders may have been removed.
        Require(
            options.Cluster.Discovery is not null || options.Cluster.Nodes.Any(node => node.Id != options.Node.Id || config.Members.Contains(node.Id)),
            $"none of the config group's founding members is in {Nodes}, nor any other node: nobody would know where to begin",
            $"{Root}.groups[{options.Groups.IndexOf(config)}].members",
            Nodes);
        Advise(
            options.Config.AbsentAfter >= 2 * options.Config.ReportInterval,
            "absent-after must be at least two report-intervals: one lost report must not make a node absent",
            $"{Config}.absent-after",
            $"{Config}.report-interval");
        Advise(
            options.Config.RepairAfter >= options.Config.AbsentAfter,
            "repair-after must not be shorter than absent-after",
            $"{Config}.repair-after",
            $"{Config}.absent-after");
    }

    private void CheckQuorum(GroupSettings group, string key)
    {
        QuorumSettings quorum = group.Quorum;
        IReadOnlyList<NodeId> members = options.MembersOf(group);
        bool isCounted = quorum.Kind is QuorumKind.Flexible or QuorumKind.Weighted;
        bool mayCount = isCounted || quorum.Kind == QuorumKind.Domains;
        bool isWhole = RequirePresence(quorum, "election", quorum.Election is not null, isCounted, mayCount, key)
            & RequirePresence(quorum, "commit", quorum.Commit is not null, isCounted, mayCount, key)
            & RequirePresence(quorum, "weights", !quorum.Weights.IsEmpty, quorum.Kind == QuorumKind.Weighted, quorum.Kind == QuorumKind.Weighted, key)
            & RequirePresence(quorum, "zones", !quorum.Zones.IsEmpty, quorum.Kind == QuorumKind.Domains, quorum.Kind == QuorumKind.Domains, key)
            && RequireExactly(members, quorum.Weights.Keys, $"{key}.weights")
            && RequireExactly(members, quorum.Zones.Keys, $"{key}.zones");
        if (isWhole && !group.IsByzantine && members.Count > 0 && members.Distinct().Count() == members.Count)
        {
            // A replica is named after its node here, so that the counterexample can be read.
            QuorumRule rule = quorum.ToRule(members, node => new ReplicaId(node.Value));
            QuorumSystem.TryCreate(rule, group.ToFailureModel(), out QuorumRefusal? refusal);
            Require(
                refusal is null,
                DesignPoint.CommitRules.Refusal($"the quorums are refused: {refusal?.Explanation}"),
                [$"{key}.election", $"{key}.commit", $"{key}.weights", $"{key}.zones", $"{key}.kind", $"{key}.members", Nodes, GroupDefaults]);
        }
    }

    private bool RequirePresence(QuorumSettings quorum, string name, bool isGiven, bool isNeeded, bool isAllowed, string key)
    {
        string kind = SettingSchema.KeyOf(quorum.Kind.ToString());
        Require(isGiven || !isNeeded, $"quorum.{name} must be given for kind {kind}", $"{key}.{name}", $"{key}.kind", GroupDefaults);
        Require(!isGiven || isAllowed, $"quorum.{name} has no meaning for kind {kind}", $"{key}.{name}", $"{key}.kind", GroupDefaults);
        return isGiven ? isAllowed : !isNeeded;
    }

    private bool RequireExactly(IReadOnlyList<NodeId> members, IEnumerable<NodeId> given, string key)
    {
        static string Show(IEnumerable<NodeId> nodes) => string.Join(", ", nodes.Select(node => node.Value));

        NodeId[] listed = [.. given];
        bool isExact = listed.Length == 0 || members.SequenceEqual(listed);
        Require(isExact, $"must name exactly the members: has {Show(listed)}, members are {Show(members)}", key, Nodes, GroupDefaults);
        return isExact;
    }

    private void RequireUnique<TItem, TKey>(IReadOnlyList<TItem> items, Func<TItem, TKey> keyOf, string list, string name)
        where TKey : notnull
    {
        Dictionary<TKey, int> first = [];
        for (int i = 0; i < items.Count; i++)
        {
            TKey key = keyOf(items[i]);
            if (!first.TryAdd(key, i))
            {
                findings.Conflict($"{Shown.Quote($"{key}")} is taken by {list}[{first[key]}]", $"{list}[{i}].{name}");
            }
        }
    }

    private void CheckSpaces()
    {
        const string Spaces = $"{Root}.spaces";
        RequireUnique(options.Spaces, space => space.Name, Spaces, "name");
        Require(options.Spaces.IsEmpty || options.Config.IsOn, DesignPoint.Ownership.Refusal("a space is created by the config group, and the cluster has none"), Spaces, $"{Root}.config.group");
        for (int i = 0; i < options.Spaces.Length; i++)
        {
            SpaceQuorumSettings quorum = options.Spaces[i].Quorum;
            Require(
                quorum.Kind != SpaceQuorumKind.Majority || (quorum.Election is null && quorum.Commit is null),
                "election and commit are for the kinds flexible and domains",
                $"{Spaces}[{i}].quorum");
            Require(
                findings.IsAkka || options.Journal.Kind != JournalKind.Memory || options.Spaces[i].FailureModel != GroupFailureModel.CrashRecovery,
                DesignPoint.FailureModel.Refusal(VolatileJournal),
                $"{Spaces}[{i}].failure-model",
                $"{Root}.journal.kind");
            Require(
                findings.IsAkka || options.Journal.Kind != JournalKind.Memory || options.Spaces[i] is not { Mode: SpaceMode.Causal, FailureModel: not GroupFailureModel.CrashRecovery },
                DesignPoint.FailureModel.Refusal("a causal space needs a journal that survives the process; journal.kind is memory"),
                $"{Spaces}[{i}].mode",
                $"{Root}.journal.kind");
            int voters = options.Spaces[i].Replicas + options.Spaces[i].Witnesses;
            if (voters > options.Cluster.Nodes.Length && options.Cluster.Discovery is null)
            {
                findings.Warn($"{Spaces}[{i}]", $"the space is created only when the cluster has {voters} nodes; {Nodes} lists {options.Cluster.Nodes.Length}");
            }

            if (SpaceDescription.TryCreate(options.Spaces[i].ToSpaceSettings(), out SpaceRefusal? refusal) is null)
            {
                findings.Conflict(DesignPoint.Of(refusal!).Refusal($"the space cannot be: {refusal!.Reason}"), $"{Spaces}[{i}]");
            }
        }
    }

    private void CheckTiming()
    {
        ProtocolSettings protocol = options.Protocol;
        const string Heartbeat = $"{Protocol}.heartbeat-interval";
        const string ElectionMin = $"{Protocol}.election-timeout.min";
        const string ElectionMax = $"{Protocol}.election-timeout.max";
        const string Lease = $"{Protocol}.lease.duration";
        const string Drift = $"{Protocol}.lease.max-clock-drift";
        TimeSpan electionMin = protocol.ElectionTimeout.Min;

        // Equal bounds would let all followers stand at once, for ever.
        Require(
            electionMin < protocol.ElectionTimeout.Max,
            DesignPoint.Synchrony.Refusal("election-timeout.min must be shorter than election-timeout.max"),
            ElectionMin,
            ElectionMax);
        Advise(
            protocol.HeartbeatInterval * 2 < electionMin,
            DesignPoint.Synchrony.Refusal("heartbeat-interval must be shorter than half of election-timeout.min: one lost heartbeat must not start an election"),
            Heartbeat,
            ElectionMin);

        if (protocol.Lease is { Enabled: false, ForStrongReads: true })
        {
            findings.Warn($"{Protocol}.lease.for-strong-reads", "has no effect while lease.enabled is false");
        }

        // Checked also where reads by lease are off: voters keep the promise all the same.
        ClockDriftBound drift = protocol.Lease.MaxClockDrift;
        Advise(
            protocol.Lease.Duration < drift.Shorten(electionMin),
            DesignPoint.Synchrony.Refusal("lease.duration must be shorter than election-timeout.min less lease.max-clock-drift"),
            Lease,
            Drift,
            ElectionMin);
        Require(
            drift.Shorten(protocol.Lease.Duration) > protocol.HeartbeatInterval,
            DesignPoint.Synchrony.Refusal("lease.duration less lease.max-clock-drift must be longer than heartbeat-interval, or every lease ends before it is renewed"),
            Lease,
            Drift,
            Heartbeat);
    }

    private void CheckTransportTiming()
    {
        TransportSettings transport = options.Transport;
        Require(
            transport.IdleTimeout > options.Protocol.ElectionTimeout.Max,
            DesignPoint.Synchrony.Refusal("idle-timeout must be longer than election-timeout.max"),
            $"{Transport}.idle-timeout",
            $"{Protocol}.election-timeout.max");
        CheckBackoff(transport.Reconnect, $"{Transport}.reconnect");
    }

    private void CheckBackoff(BackoffSettings backoff, string key) =>
        Require(
            backoff.MinBackoff <= backoff.MaxBackoff,
            "min-backoff must not be longer than max-backoff",
            $"{key}.min-backoff",
            $"{key}.max-backoff");

    private void CheckSizes()
    {
        const string Append = $"{Protocol}.max-append-bytes";
        const string Batch = $"{Protocol}.max-batch-bytes";
        const string Frame = $"{Transport}.max-frame-bytes";
        ProtocolSettings protocol = options.Protocol;
        CheckEntry("max-command-bytes", $"{Root}.limits.max-command-bytes", options.Limits.MaxCommandBytes);
        CheckEntry("max-batch-bytes", Batch, protocol.MaxBatchBytes);
        CheckEntry("max-append-bytes", Append, protocol.MaxAppendBytes);
        CheckFrame("piece-bytes", $"{Root}.handoffs.piece-bytes", options.Handoffs.PieceBytes);
        CheckFrame("max-result-bytes", $"{Root}.limits.max-result-bytes", options.Limits.MaxResultBytes);
        CheckFrame("chunk-bytes", $"{Root}.snapshots.chunk-bytes", options.Snapshots.ChunkBytes);
        Require(
            TransactionLimits.MaxResultBytes + OverheadBytes <= options.Transport.MaxFrameBytes,
            "max-frame-bytes must have room for what a transaction results in, up to 4 MiB, and 64 KiB",
            Frame);
        Require(
            protocol.MaxAppendBytes <= protocol.MaxInflightBytes,
            DesignPoint.Progress.Refusal("max-inflight-bytes must have room for one message of max-append-bytes"),
            $"{Protocol}.max-inflight-bytes",
            Append);
        Require(
            protocol.MaxBatchBytes <= protocol.MaxUncommittedBytes,
            DesignPoint.Progress.Refusal("max-uncommitted-bytes must have room for one batch of max-batch-bytes"),
            $"{Protocol}.max-uncommitted-bytes",
            Batch);
        Require(
            options.Transport.OutgoingBufferBytes >= options.Transport.MaxFrameBytes,
            "outgoing-buffer-bytes must have room for one frame of max-frame-bytes",
            $"{Transport}.outgoing-buffer-bytes",
            Frame);
    }

    // What is appended at once may fill half a segment at most, so that the journal can always make room by writing anew what is alive.
    private void CheckEntry(string name, string key, long bytes)
    {
        CheckFrame(name, key, bytes);
        Require(
            findings.IsAkka || bytes + OverheadBytes <= options.Journal.SegmentBytes / 2,
            $"{name} and 64 KiB must fit in half of journal.segment-bytes",
            key,
            $"{Root}.journal.segment-bytes");
    }

    private void CheckFrame(string name, string key, long bytes) =>
        Require(
            bytes + OverheadBytes <= options.Transport.MaxFrameBytes,
            $"{name} and 64 KiB must fit in transport.max-frame-bytes",
            key,
            $"{Transport}.max-frame-bytes");

    private void CheckSecurity()
    {
        const string Tls = $"{Transport}.tls";
        TlsSettings tls = options.Transport.Tls;
        Require(
            !tls.Enabled || tls.Certificate is not null,
            "tls.certificate must be given when tls.enabled is true",
            $"{Tls}.certificate",
            $"{Tls}.enabled");
        Require(
            !tls.Enabled || tls.Ca is not null,
            "tls.ca must be given when tls.enabled is true: it says whom to trust",
            $"{Tls}.ca",
            $"{Tls}.enabled");
        if (tls.Enabled)
        {
            return;
        }

        const string Reason = "is not a loopback address: other addresses need transport.tls.enabled";
        if (findings.IsAkka)
        {
            // The other addresses are Akka.Remote's, which has TLS settings of its own.
            Require(options.Node.ClientAddress is null or { IsLoopback: true }, $"{options.Node.ClientAddress} {Reason}", ClientAddress, $"{Tls}.enabled");
            return;
        }

        if (options.Listen.Address is { IsLoopback: false } listen)
        {
            findings.Conflict($"{listen} {Reason}", $"{Root}.listen.address", $"{Tls}.enabled");
        }

        for (int i = 0; i < options.Cluster.Nodes.Length; i++)
        {
            if (options.Cluster.Nodes[i].Address is { IsLoopback: false } address)
            {
                findings.Conflict($"{address} {Reason}", $"{Nodes}[{i}].address", $"{Tls}.enabled");
            }
        }
    }

    private void CheckAccess()
    {
        const string Grants = $"{Root}.access.grants";
        bool hasTls = options.Transport.Tls.Enabled;
        Require(hasTls || !options.Http.UsesTls, "an address off loopback, or always-tls, needs transport.tls.enabled", $"{Root}.http.address");
        Require(options.Http.DashboardToken is null or { Length: >= 16 }, "needs at least 16 characters",
            $"{Root}.http.dashboard-token");
        Require(hasTls || options.Access.Grants.IsEmpty, "grants need transport.tls.enabled: clients are identified by their certificates", Grants);
        foreach ((int i, AccessGrant grant) in options.Access.Grants.Index())
        {
            Require(grant.Space is null || grant.Group is null, "a grant names a space or a group, not both", $"{Grants}[{i}]");
            Require(
                grant.Group is null || options.Groups.Any(group => group.Name == grant.Group && group.Id != options.Config.Group),
                $"'{grant.Group}' must be one of {Root}.groups, and not the config group",
                $"{Grants}[{i}].group");
        }
    }

    /// <summary>A safety margin: the standalone host requires it, and the Akka.NET host warns.</summary>
    private void Advise(bool holds, string message, params ReadOnlySpan<string> keys)
    {
        Require(holds || findings.IsAkka, message, keys);
        if (!holds && findings.IsAkka)
        {
            findings.Warn(keys[0], message);
        }
    }

    private void Require(bool holds, string message, params ReadOnlySpan<string> keys)
    {
        if (!holds)
        {
            findings.Conflict(message, keys);
        }
    }
}
