using ActorPhysics.Core;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Results;

namespace ActorPhysics.Nodes.Replicas.Bft;

/// <summary>
/// Keeps what each block resulted in, in the member's own journal, and holds a replay to it. A leader's digests could be lies, and clients compare the members'
/// answers anyway. See docs/design/deployments.md.
/// </summary>
internal sealed class BlockDigests(ResultCheckSettings settings, BftJournal journal, IBftHost host)
{
    private readonly Dictionary<LogIndex, byte[]> _stored = [];
    private ResultDigester? _digester;
    private bool _hasWarned;

    public void Recover(IEnumerable<BftRecord> records)
    {
        foreach (BftRecord.Digested record in records.OfType<BftRecord.Digested>())
        {
            _stored[new EntryDigest(record.Digest).Entry] = record.Digest;
        }
    }

    public ResultDigester Begin(ReplicatedState state)
    {
        (_digester ??= state.NewDigester()).Begin(isAccepted: false);
        return _digester;
    }

    /// <summary>Call when the block is applied, before anybody is answered.</summary>
    /// <exception cref="InvariantViolationException">The block resulted in something else before the restart.</exception>
    public void End(ReplicatedState state, ReadOnlySpan<byte> commands)
    {
        LogIndex block = state.Applied.Index;
        if (_digester!.Finish(block) is not { } digest)
        {
            return;
        }

        if (_stored.Remove(block, out byte[]? stored))
        {
            if (new EntryDigest(digest).DifferenceFrom(new EntryDigest(stored)) is not { } what)
            {
                return;
            }

            string types = state.Commands.TypesIn(commands) is { Length: > 0 } named ? named : "a command that it refuses";
            Report($"this build gives other {what} for block {block.Value} ({types}) than the member gave before");
        }

        journal.Add(new BftRecord.Digested(digest));
    }

    private void Report(string difference)
    {
        if (settings.Halts)
        {
            throw new InvariantViolationException(
                InvariantNames.ResultsRepeat, $"{difference}. Roll the build back, or keep the new results by starting every member once with result-check.mode = warn");
        }

        if (!_hasWarned)
        {
            _hasWarned = true;
            host.Warn($"{difference}. It goes on with its own state, because result-check.mode is warn");
        }
    }
}
