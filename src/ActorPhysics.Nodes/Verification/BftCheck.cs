using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Diagnostics;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Nodes.Verification;

/// <summary>Checks the signed certificates in a Byzantine group's journals. One copy and the public keys are enough.</summary>
internal sealed class BftCheck(BftGroup group, GroupVerdict verdict)
{
    private readonly Dictionary<(StatementKind Kind, ulong Index), Digest> _decided = [];

    /// <param name="trusted">Keys from the operator. Without them the journals' own are used.</param>
    /// <returns>Null if the group is not Byzantine.</returns>
    public static GroupVerdict? TryRun(GroupId id, StoredJournal[] journals, VerifiedState[] states, GroupKeys? trusted)
    {
        GroupKeys? given = trusted?.Group == id ? trusted : null;
        if ((given ?? journals.Select(StoredKeysOf).FirstOrDefault(stored => stored is not null)) is not { } keys)
        {
            return null;
        }

        var verdict = new GroupVerdict(id)
        {
            Logs = journals.Length,
            Snapshots = states.Length,
            Remark = $"signatures checked with {(given is null ? "the keys in the data; pass --public-keys to use keys that you trust" : "the given public keys")}",
        };
        var check = new BftCheck(keys.Rules.With(journals.SelectMany(KeyChangesIn)), verdict);
        Array.ForEach(journals, check.Read);
        foreach (VerifiedState state in states)
        {
            bool differs = states.Any(other => other.At.Index == state.At.Index && other.Damage is null && other.Digest != state.Digest);
            if ((state.Damage ?? (differs ? "the snapshots of this index differ" : null)) is { } problem)
            {
                verdict.Note(state.At, state.Source, problem);
            }
        }

        return verdict;
    }

    private static GroupKeys? StoredKeysOf(StoredJournal journal)
    {
        GroupKeys? keys = null;
        bool isDecided = false;
        journal.Read(bytes =>
        {
            BftRecord? record = isDecided ? null : BftCodec.DecodeRecord(bytes.Span);
            isDecided = record is null or BftRecord.Identity;
            keys ??= record is BftRecord.Identity identity ? GroupKeys.TryParse(identity.PublicKeys) : null;
        });
        return keys;
    }

    private static List<CommittedBlock> KeyChangesIn(StoredJournal journal)
    {
        List<CommittedBlock> changes = [];
        journal.Read(bytes => changes.AddRange(BftCodec.DecodeRecord(bytes.Span) is BftRecord.KeyChanged changed ? [changed.Proof] : []));
        return changes;
    }

    private void Read(StoredJournal journal)
    {
        HashSet<Digest> blocks = [];
        Statement last = default;
        string? damage = journal.Read(bytes =>
        {
            switch (BftCodec.DecodeRecord(bytes.Span))
            {
                case null:
                    Note(journal, last, "a record is not one of a Byzantine group");
                    break;
                case BftRecord.Identity identity when identity.Domain != group.Domain:
                    Note(journal, default, "the journal was written under other public keys");
                    break;
                case BftRecord.BlockHeld held:
                    blocks.Add(held.Block.Digest);
                    break;
                case BftRecord.Locked { Certificate: var locked }:
                    Count(journal, locked.Statement, group.IsValid(locked, StatementKind.Prepare));
                    break;
                case BftRecord.Committed { Certificate: var commit }:
                    verdict.Entries++;
                    Count(journal, last = commit.Statement, group.IsValid(commit, StatementKind.Commit), hasContent: blocks.Contains(commit.Statement.Digest));
                    break;
                case BftRecord.Checkpointed { Checkpoint: var checkpoint }:
                    Count(journal, checkpoint.State.Statement, group.IsValid(checkpoint));
                    break;
                case BftRecord.ViewStarted { Start: var start }:
                    Count(journal, start.Vote.Statement, WasValid(then => then.IsValid(start)));
                    break;
                case BftRecord.Equivocated { Proof: var proof }:
                    Note(journal, proof.First.Statement, WasValid(then => then.IsValid(proof)) ? BftRules.Describe(proof) : "a stored proof of conflicting votes is invalid");
                    break;
                case BftRecord.KeyChanged { Proof: var change }:
                    Count(journal, change.Certificate.Statement, WasValid(then => then.With(change) != then));
                    break;
                default:
                    break;
            }
        });
        if (damage is not null)
        {
            Note(journal, last, damage);
        }
    }

    /// <summary>A member checks such a record with the keys that it knows at the time.</summary>
    private bool WasValid(Func<BftGroup, bool> isValid) => Enumerable.Range(0, group.ChangeCount + 1).Select(group.After).Any(isValid);

    private void Count(StoredJournal journal, Statement statement, bool isValid, bool hasContent = true)
    {
        bool isFinal = statement.Kind is StatementKind.Commit or StatementKind.Checkpoint;
        string? problem = !isValid ? "lacks a quorum of valid signatures"
            : !hasContent ? "is not for the stored block"
            : isFinal && !_decided.TryAdd((statement.Kind, statement.Index), statement.Digest) && _decided[(statement.Kind, statement.Index)] != statement.Digest
                ? $"conflicts with another valid one: more than {group.Faults} member(s) were faulty"
            : null;
        if (problem is null)
        {
            verdict.Consistent++;
            return;
        }

        verdict.Contradicted++;
        Note(journal, statement, $"the {statement.Kind.ToString().ToLowerInvariant()} certificate {problem}");
    }

    private void Note(StoredJournal journal, Statement at, string detail) => verdict.Note(group.CoordinateOf(at.View, at.Index), journal.Source, detail);
}
