using ActorPhysics.Core.Crdts;

namespace ActorPhysics.Protocol.Escrow;

/// <summary>The rights of one run of one holder. The three totals only grow, so repeating or reordering a message about them is harmless.</summary>
/// <param name="Id">The run: a holder opens a new account whenever it starts.</param>
/// <param name="Holder">The member of the causal space.</param>
public readonly record struct EscrowAccount(ulong Id, ulong Holder, long Granted, long Spent, long Returned)
{
    /// <summary>The rights that are neither spent nor returned.</summary>
    public long Held => Granted - Spent - Returned;

    internal static EscrowAccount Read(ref CrdtReader input) =>
        new(input.Unsigned(), input.Unsigned(), input.NonNegative(), input.NonNegative(), input.NonNegative());

    internal CrdtWriter Write(CrdtWriter output) => output.Unsigned(Id).Unsigned(Holder).Unsigned((ulong)Granted).Unsigned((ulong)Spent).Unsigned((ulong)Returned);
}

/// <summary>A holder's reply to an update. It is sent only once the update is durable there.</summary>
/// <param name="Account">The account of the holder's current run, after the update.</param>
/// <param name="IsRepeat">The spend's id was known, and nothing more was spent.</param>
/// <param name="Earlier">In reply to an open: the accounts of the holder's earlier runs.</param>
internal sealed record HolderReply(EscrowAccount Account, bool IsRepeat, EscrowAccount[] Earlier)
{
    public static HolderReply Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new CrdtReader(bytes);
        return new HolderReply(EscrowAccount.Read(ref reader), reader.Flag(), reader.List(EscrowAccount.Read));
    }

    public byte[] Encode() => Account.Write(new CrdtWriter()).Flag(IsRepeat).List(Earlier, static (writer, account) => account.Write(writer)).ToArray();
}
