using System.Collections.Immutable;
using System.Diagnostics;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Client.Transactions;

/// <summary>One transaction on the way to its end: asks what <see cref="TransactionSettlement"/> wants to know until enough of it is known.</summary>
internal sealed class SettlementRun(PartRequests requests, TransactionHandle handle)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    // Parts whose groups refuse this client. The nodes settle those.
    private readonly bool[] _isDenied = new bool[handle.Parts.Length];
    private bool _isClientClosed;
    private bool _cannotCommit;

    public TransactionHandle Handle { get; } = handle;

    /// <summary>Nobody waits for it: its orders may go together with those of others.</summary>
    public bool IsPatient { get; set; }

    public TransactionSettlement Settlement { get; } = new(handle.Id, handle.Parts.Length);

    /// <summary>What the commands of each part result in, as far as that was heard.</summary>
    public ImmutableArray<ReadOnlyMemory<byte>>[] Results { get; } = [.. handle.Parts.Select(_ => ImmutableArray<ReadOnlyMemory<byte>>.Empty)];

    /// <summary>The first proof that each part is prepared or committed; <c>default</c> of those not heard.</summary>
    public PartProof[] Proofs { get; } = new PartProof[handle.Parts.Length];

    /// <summary>A part was heard of.</summary>
    public void Hear(PartNumber part, PartReply reply)
    {
        Keep(part, reply);
        TransactionAnswer answer = reply.Answer;
        _cannotCommit |= answer.State == PartState.Aborted;
        Settlement.Hear(part, answer.State, answer.Time, answer.Reason, answer.Detail);
    }

    /// <summary>Goes on until enough is known or the time is over; never throws because somebody does not answer.</summary>
    public async Task RunAsync(Func<TransactionSettlement, bool> isEnough, TimeLimit deadline)
    {
        while (!isEnough(Settlement) && !deadline.IsPast && !_isClientClosed && Settlement.Next() is var orders && !orders.All(IsDenied))
        {
            PartReply?[] answers = await Task.WhenAll(orders.Select(order => AskAsync(order, deadline))).ConfigureAwait(false);
            bool isWhole = true;
            for (int i = 0; i < answers.Length; i++)
            {
                if (answers[i] is { } heard)
                {
                    Keep(orders[i].Part, heard);
                    isWhole &= SettlementRequests.TryHear(Settlement, orders[i], heard.Answer);
                }
                else
                {
                    isWhole = false;
                }
            }

            if (!isWhole)
            {
                IsPatient = false;
                await Task.Delay(Pause, requests.Clock).ConfigureAwait(false);
            }
        }
    }

    private bool IsDenied(SettlementOrder order) => _isDenied[order.Part.Value];

    private void Keep(PartNumber part, PartReply reply)
    {
        if (!reply.Answer.Results.IsEmpty)
        {
            Results[part.Value] = reply.Answer.Results;
        }

        if (Proofs[part.Value].EncodedProof.IsEmpty && reply.Answer.State is (PartState.Prepared or PartState.Committed))
        {
            Proofs[part.Value] = new PartProof(reply.At, reply.Answer.Time, reply.EncodedProof);
        }
    }

    private async Task<PartReply?> AskAsync(SettlementOrder order, TimeLimit deadline)
    {
        if (IsDenied(order))
        {
            return null;
        }

        PartAnchor anchor = Handle.Parts[(int)order.Part.Value];
        (CommandKind kind, byte[] payload) = SettlementRequests.Of(Settlement, order, anchor);

        // A part emits its effects when it is finished. In a batch of many transactions that step would leave the trace.
        bool isTraced = kind == CommandKind.Finish && Telemetry.Source.HasListeners() && Activity.Current is { Recorded: true };
        if (IsPatient && order.Step != SettlementStep.Probe && !isTraced)
        {
            return await requests.Conclusions.AskAsync(kind, anchor, payload).ConfigureAwait(false);
        }

        try
        {
            return await requests.AskAsync(kind, anchor, payload, deadline.Remaining, CancellationToken.None).ConfigureAwait(false);
        }
        catch (RequestRefusedException refusal) when (_cannotCommit && refusal.Outcome is ResponseOutcome.NotAuthorized or ResponseOutcome.NoSuchGroup)
        {
            // A part voted no, so this one can only abort. Even if it is the home, the others may release their keys.
            return new PartReply(new TransactionAnswer(PartState.Aborted, default), default, default);
        }
        catch (Exception trouble) when (trouble is RequestException or ObjectDisposedException)
        {
            _isDenied[order.Part.Value] = trouble is RequestRefusedException { Outcome: ResponseOutcome.NotAuthorized };
            _isClientClosed = trouble is ObjectDisposedException;
            return null;
        }
    }
}
