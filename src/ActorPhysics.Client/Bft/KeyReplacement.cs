using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Bft;

/// <summary>Changes a member's key in a Byzantine group. What the group proves is added to the credentials' public keys.</summary>
internal sealed class KeyReplacement(ActorPhysicsClient client, GroupCredentials credentials)
{
    private readonly ClientCore _core = client.GetCore();
    private readonly MemberLinks _members = new(client.GetCore(), credentials.PublicKeys.Rules);

    private GroupKeys Keys => credentials.PublicKeys;

    /// <summary>Learns the changes so far, from the replies to an empty batch.</summary>
    /// <exception cref="TimeoutException">The group does not answer.</exception>
    /// <exception cref="RequestRefusedException">The members refuse the client.</exception>
    public async Task UpdateAsync(CancellationToken cancellation)
    {
        if (await CallAsync(now => BatchCall.Sign(_core, credentials, now, []), "", cancellation).ConfigureAwait(false) is { } refusal)
        {
            throw refusal;
        }
    }

    /// <summary>Does nothing if the member has that key already.</summary>
    /// <exception cref="ArgumentException">The change would be invalid.</exception>
    /// <inheritdoc cref="UpdateAsync"/>
    public async Task ReplaceAsync(NodeId member, string publicKey, Func<IEnumerable<(NodeId Author, ReadOnlyMemory<byte> Signature)>> approvals, CancellationToken cancellation)
    {
        await UpdateAsync(cancellation).ConfigureAwait(false);
        if (IsDone())
        {
            return;
        }

        BftGroup group = Keys.Rules;
        Statement approval = Keys.ApprovalOf(member, publicKey);
        var change = new KeyChange((ulong)group.ChangeCount + 1, member, publicKey, [.. approvals().DistinctBy(each => each.Author)]);
        NodeId[] invalid =
            [.. change.Approvals.Where(each => !group.IsValid(new BftVote(approval, each.Author, each.Signature)))
                .Select(each => each.Author)];
        if (invalid.Length > 0 || change.Approvals.Length < group.QuorumSize)
        {
            throw new ArgumentException(invalid.Length == 0 ? $"a key change needs the approvals of {group.QuorumSize} members, and has {change.Approvals.Length}"
                : $"the approval of {string.Join(", ", invalid)} is for another change, or was made with an outdated key or public keys file ('actorphysics keys update' renews the file)");
        }

        if (await CallAsync(change.ToRequest, "The change may still be committed: repeat the command. ", cancellation).ConfigureAwait(false) is { } refusal)
        {
            // A repeated attempt is refused once the first is committed.
            await UpdateAsync(cancellation).ConfigureAwait(false);
            if (!IsDone())
            {
                throw new RequestRefusedException(ResponseOutcome.Refused, $"{refusal.Reason}. A key change needs the admin role, and members of a release that knows it");
            }
        }

        bool IsDone() => Keys.KeysOf(member) is [_, .., var latest] && latest == publicKey;
    }

    private async Task<RequestRefusedException?> CallAsync(Func<LogTime, SignedRequest> request, string ifUnanswered, CancellationToken cancellation)
    {
        var call = new BatchCall(_core, Keys, _members, request);
        (MonotonicTime began, string trouble) = (_core.Now, "");
        await call.RunAsync(reason =>
        {
            trouble = reason;
            return !cancellation.IsCancellationRequested && _core.Now.Since(began) < _core.Options.RequestTimeout;
        }).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        return call.Reply is not null ? null : call.Refusal ?? throw new TimeoutException(ifUnanswered + trouble);
    }
}
