using System.Buffers;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Connections;
using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Protos.Causal;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Client.Backup;

/// <summary>Backs up each causal space as the join of the states of its members that run, and names the others.</summary>
internal sealed class CausalExport(ActorPhysicsClient client, CancellationToken cancellation)
{
    private const int ChunkBytes = 64 * 1024;
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan SurveyPause = TimeSpan.FromMilliseconds(250);

    private readonly SortedDictionary<GroupId, Sources> _spaces = [];
    private byte[] _joined = [];

    public IEnumerable<BackupGap> Gaps => _spaces.Values.SelectMany(space => space.Gaps);

    /// <summary>Names a space of which nothing can be read; null if there is none.</summary>
    public string? Obstacle => _spaces.Values.FirstOrDefault(space => space.Nodes is []) is { } lost
        ? $"no member of causal space {lost.Name} runs{string.Concat(lost.Gaps.Select(gap => $"; {gap.Node}: {gap.Reason}"))}"
        : null;

    /// <summary>Decides which members are read, so that the manifest can name the others. It waits a little for replicas that are starting.</summary>
    /// <param name="nodes">Nodes that are known to answer.</param>
    public async Task FindMembersAsync(GroupId[] spaces, NodeAddress[] nodes)
    {
        var limit = new TimeLimit(client.Options.Clock, StepTimeout);
        while (spaces.Length > 0)
        {
            var survey = new CausalSurvey(client, "") { Timeout = StepTimeout };
            Array.ForEach(nodes, survey.Include);
            CausalAnswer[] answers = await survey.CollectAsync(cancellation).ConfigureAwait(false);
            Array.ForEach(spaces, group => _spaces[group] = Sources.Of(group, answers));
            if (limit.IsPast || !_spaces.Values.Any(space => space.IsStarting))
            {
                return;
            }

            await client.Options.Runtime.DelayAsync(SurveyPause, client.Options.Clock, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The next chunk; empty at the end. One space at a time.</summary>
    /// <exception cref="RequestTimedOutException">A member was lost since <see cref="FindMembersAsync"/>.</exception>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(GroupId group, int offset)
    {
        _joined = offset == 0 ? await JoinAsync(group).ConfigureAwait(false) : _joined;
        return _joined.AsMemory(offset, Math.Min(ChunkBytes, _joined.Length - offset));
    }

    private async Task<byte[]> JoinAsync(GroupId group)
    {
        var joined = new CausalHistory(new CrdtStore());
        List<CausalEvent> orphans = [];
        foreach (NodeAddress node in _spaces[group].Nodes)
        {
            CausalCheckpoint member = await FetchAsync(group, node).ConfigureAwait(false);
            joined.Merge(member.Image);
            orphans.AddRange(member.Orphans);
        }

        // A damaged member holds updates back until it gets their ancestors again, which another member may have supplied here. Time is a causal order.
        joined.Replay(orphans.OrderBy(orphan => orphan.Time));
        return CausalCodec.Encode(new CausalCheckpoint(joined.Capture(), [], []));
    }

    private async Task<CausalCheckpoint> FetchAsync(GroupId group, NodeAddress node)
    {
        var bytes = new ArrayBufferWriter<byte>();
        ulong id = client.GetCore().Runtime.NextId();
        var limit = new TimeLimit(client.Options.Clock, StepTimeout);
        while (true)
        {
            try
            {
                byte[] request = new CausalRequest { Export = new Export { Id = id, Offset = bytes.WrittenCount } }.ToByteArray();
                ReadOnlyMemory<byte> chunk = await client.OrderAsync(node, RequestKind.Causal, group, request, StepTimeout, cancellation).ConfigureAwait(false);
                if (chunk.IsEmpty)
                {
                    return CausalCodec.DecodeCheckpoint(bytes.WrittenSpan);
                }

                bytes.Write(chunk.Span);
            }
            catch (RequestRefusedException notDurable) when (notDurable.Outcome == ResponseOutcome.Overloaded && !limit.IsPast)
            {
                await client.Options.Runtime.DelayAsync(TimeSpan.FromMilliseconds(10), client.Options.Clock, cancellation).ConfigureAwait(false);
            }
            catch (Exception fault) when (fault is DialException or RequestRefusedException { Outcome: not ResponseOutcome.NotAuthorized })
            {
                throw new RequestTimedOutException($"The backup of causal space {_spaces[group].Name} broke off: {fault.Message}");
            }
        }
    }

    /// <param name="Nodes">Where a replica runs. That may be a member which does not know yet of its removal.</param>
    private sealed record Sources(string Name, NodeAddress[] Nodes, BackupGap[] Gaps, bool IsStarting)
    {
        public static Sources Of(GroupId group, CausalAnswer[] answers)
        {
            Dictionary<ulong, ReplicaReport?> reports = answers.ToDictionary(
                answer => answer.Reply!.Node, answer => answer.Reply!.Spaces.FirstOrDefault(report => CausalCodec.FromMessage(report.Space).Group == group));
            if (answers.Select(answer => reports[answer.Reply!.Node]).OfType<ReplicaReport>().Select(report => report.Space).MaxBy(space => space.Version) is not { } space)
            {
                return new Sources($"{group.Value}", [], [], IsStarting: false);
            }

            ulong[] missing = [.. space.Members.Where(member => reports.GetValueOrDefault(member) is not { Origin: not 0 })];
            return new Sources(
                $"'{space.Name}'",
                [.. answers.Where(answer => reports[answer.Reply!.Node] is { Origin: not 0 }).Select(answer => answer.Address)],
                [.. missing.Select(member => new BackupGap(space.Name, new NodeId(member), ReasonOf(member)))],
                missing.Any(member => reports.TryGetValue(member, out ReplicaReport? report) && (report is null || report.IsRecovering || report.Space.Version < space.Version)));

            string ReasonOf(ulong member) => reports.TryGetValue(member, out ReplicaReport? report) ? report?.Problem ?? "it does not know the space" : "it did not answer";
        }
    }
}
