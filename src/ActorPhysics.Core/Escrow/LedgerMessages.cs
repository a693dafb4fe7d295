using System.Text;
using ActorPhysics.Core.Crdts;

namespace ActorPhysics.Protocol.Escrow;

/// <summary>The numbers are logged: only append.</summary>
internal enum LedgerOperation
{
    Read,

    /// <summary>Raises the pool's total to <see cref="LedgerRequest.Units"/>.</summary>
    Supply,

    /// <summary>Reports one account, and asks that it hold <see cref="LedgerRequest.Units"/>.</summary>
    TopUp,

    /// <summary>A top-up that grants all or nothing, so that a spend which is too large does not drain the pool.</summary>
    TopUpFully,

    /// <summary>Reports the final totals of accounts whose runs have ended, and returns their other rights.</summary>
    Close,
}

/// <summary>A command or query of the ledger. Each is idempotent.</summary>
internal sealed record LedgerRequest(LedgerOperation Operation, string Pool, long Units, params EscrowAccount[] Reports)
{
    /// <exception cref="FormatException">The bytes are not a valid request.</exception>
    public static LedgerRequest Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new CrdtReader(bytes);
        var request = new LedgerRequest((LedgerOperation)reader.UpTo((int)LedgerOperation.Close), reader.Text(), reader.NonNegative(), reader.List(EscrowAccount.Read));
        reader.End();
        return Encoding.UTF8.GetByteCount(request.Pool) is 0 or > CrdtLimits.MaxNameBytes ? throw new FormatException($"A pool's name has 1 to {CrdtLimits.MaxNameBytes} bytes.")
            : request is { Operation: LedgerOperation.TopUp or LedgerOperation.TopUpFully, Reports.Length: not 1 } ? throw new FormatException("A top-up is for one account.")
            : request;
    }

    public byte[] Encode() =>
        new CrdtWriter().Count((int)Operation).Text(Pool).Unsigned((ulong)Units).List(Reports, static (writer, report) => report.Write(writer)).ToArray();
}

/// <summary>A pool as its ledger knows it. The accounts are as of their holders' last reports.</summary>
/// <param name="Total">All units ever supplied.</param>
/// <param name="Available">The rights that no holder has. Negative only after the ledger lost data, or an incomplete log was recovered.</param>
public sealed record EscrowPool(long Total, long Available, IReadOnlyList<EscrowAccount> Accounts)
{
    public long Spent => Accounts.Sum(account => account.Spent);

    /// <summary>The rights at holders, including frozen rights and those spent since the last report.</summary>
    public long Held => Accounts.Sum(account => account.Held);

    internal static EscrowPool Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new CrdtReader(bytes);
        return new EscrowPool(reader.Int64(), reader.Int64(), reader.List(EscrowAccount.Read));
    }

    internal void Write(CrdtWriter output) => output.Signed(Total).Signed(Available).List(Accounts, static (writer, account) => account.Write(writer));
}
