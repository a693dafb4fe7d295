using System.Collections.Immutable;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Certificates;

namespace ActorPhysics.Client.Transactions;

/// <summary>How a transaction ended, as far as its client knows.</summary>
public enum TransactionFate
{
    /// <summary>No answer came in time. The transaction is still atomic; <see cref="TransactionClient.AskAsync"/> returns its outcome.</summary>
    Unknown = 0,

    /// <summary>All of it has taken effect.</summary>
    Committed = 1,

    /// <summary>Nothing of it has taken effect, and nothing will.</summary>
    Aborted = 2,
}

/// <summary>The outcome of a transaction.</summary>
/// <param name="Fate">How it ended.</param>
/// <param name="Handle">Identifies it for <see cref="TransactionClient.AskAsync"/>.</param>
public sealed record TransactionOutcome(TransactionFate Fate, TransactionHandle Handle)
{
    public bool IsCommitted => Fate == TransactionFate.Committed;

    /// <summary>When it took effect, in log time: later than all that it saw.</summary>
    public LogTime Time { get; init; }

    /// <summary>The commands' encoded results, in order. Empty if it did not commit or the results have expired.</summary>
    public ImmutableArray<ReadOnlyMemory<byte>> Results { get; init; } = [];

    /// <summary>The step of each result; null if it did not commit or the outcome was looked up later.</summary>
    internal TransactionStep[]? Commands { get; init; }

    /// <summary>The proof of each part's vote. Empty if it did not commit or the outcome was looked up later.</summary>
    public ImmutableArray<PartProof> Proofs { get; init; } = [];

    /// <summary>Why nothing took effect.</summary>
    public AbortReason Reason { get; init; }

    /// <summary>An explanation, such as the state machine's reason to abort; often empty.</summary>
    public string Detail { get; init; } = "";

    /// <summary>Proves that the transaction is committed, by the votes of all its parts; null when the proofs do not suffice under these configurations.</summary>
    /// <param name="configurationOf">The configuration of each group, as the asker knows it, for instance from <see cref="ActorPhysicsClient.StatusAsync"/>.</param>
    public DecisionCertificate? TryProve(Func<GroupId, GroupConfiguration?> configurationOf)
    {
        ArgumentNullException.ThrowIfNull(configurationOf);
        var votes = ImmutableArray.CreateBuilder<PrepareCertificate>(Proofs.Length);
        for (int i = 0; i < Proofs.Length; i++)
        {
            PartProof proof = Proofs[i];
            var part = new TransactionPartId(Handle.Id, new PartNumber((uint)i));
            if (configurationOf(proof.Vote.Group) is not { } configuration
                || !ProofCodec.TryReadCommit(proof.EncodedProof.Span, out CommitEvidence? commit, out EpochRuns runs)
                || PrepareCertificate.TryProve(new PrepareEvidence(part, proof.Time, proof.Vote, commit, runs), configuration) is not { } vote)
            {
                return null;
            }

            votes.Add(vote);
        }

        return votes.Count == 0 ? null
            : DecisionCertificate.TryProve(new DecisionEvidence(Handle.Id, votes.MoveToImmutable()), configurationOf(Proofs[0].Vote.Group)!);
    }
}

/// <summary>A part's vote, and what proves that it is on the trunk.</summary>
/// <param name="Vote">The entry of the vote.</param>
/// <param name="Time">When the part was prepared.</param>
/// <param name="EncodedProof">The commit that covers the entry, as sent.</param>
public readonly record struct PartProof(Coordinate Vote, LogTime Time, ReadOnlyMemory<byte> EncodedProof);

/// <summary>Identifies a transaction and its parts, so that any client can resolve its outcome.</summary>
/// <param name="Id">The transaction.</param>
/// <param name="Parts">The deciding part comes first. Empty if the timeout expired before anything was sent.</param>
public sealed record TransactionHandle(TransactionId Id, ImmutableArray<PartAnchor> Parts);
