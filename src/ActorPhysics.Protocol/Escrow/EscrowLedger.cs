using ActorPhysics.Core.Crdts;

namespace ActorPhysics.Protocol.Escrow;

/// <summary>Hands out the rights of escrow pools. It runs in a line group, and takes rights back only when their holder says so (docs/design/escrow.md).</summary>
internal sealed class EscrowLedger
{
    private readonly SortedDictionary<string, Pool> _pools = new(StringComparer.Ordinal);

    /// <summary>Returns the pool, with the reported accounts or else with all. A refusal returns null and changes nothing.</summary>
    public EscrowPool? Execute(LedgerRequest request, out string? refusal)
    {
        if (request.Operation == LedgerOperation.Supply)
        {
            _pools.TryAdd(request.Pool, new Pool());
        }

        if (!_pools.TryGetValue(request.Pool, out Pool? pool))
        {
            refusal = $"The escrow pool '{request.Pool}' does not exist. Supply it first.";
            return null;
        }

        refusal = request.Reports.Select(report => pool.RefusalOf(report, request.Operation == LedgerOperation.Close)).FirstOrDefault(reason => reason is not null);
        if (refusal is not null)
        {
            return null;
        }

        switch (request.Operation)
        {
            case LedgerOperation.Supply:
                pool.Total = Math.Max(pool.Total, request.Units);
                break;
            case LedgerOperation.TopUp or LedgerOperation.TopUpFully:
                pool.TopUp(request.Reports[0], request.Units, mayBePartial: request.Operation == LedgerOperation.TopUp);
                break;
            case LedgerOperation.Close:
                Array.ForEach(request.Reports, pool.Close);
                break;
        }

        return new EscrowPool(pool.Total, pool.Available, request.Reports.Length == 0 ? [.. pool.Accounts.Values] : Array.ConvertAll(request.Reports, pool.Known));
    }

    public byte[] Capture() => new CrdtWriter().List(_pools, static (writer, each) => writer.Text(each.Key).Signed(each.Value.Total)
        .List(each.Value.Accounts.Values, (output, account) => account.Write(output).Flag(each.Value.Closed.Contains(account.Id)))).ToArray();

    /// <exception cref="FormatException">The bytes are not a captured ledger.</exception>
    public static EscrowLedger Restore(ReadOnlySpan<byte> captured)
    {
        var ledger = new EscrowLedger();
        var reader = new CrdtReader(captured);
        for (int pools = reader.Count(); pools > 0; pools--)
        {
            Pool pool = ledger._pools[reader.Text()] = new Pool { Total = reader.Int64() };
            for (int accounts = reader.Count(); accounts > 0; accounts--)
            {
                EscrowAccount account = EscrowAccount.Read(ref reader);
                pool.Accounts[account.Id] = account;
                if (reader.Flag())
                {
                    pool.Closed.Add(account.Id);
                }
            }
        }

        reader.End();
        return ledger;
    }

    private sealed class Pool
    {
        public long Total { get; set; }

        public SortedDictionary<ulong, EscrowAccount> Accounts { get; } = [];

        public SortedSet<ulong> Closed { get; } = [];

        public long Available => long.CreateSaturating(Accounts.Values.Aggregate((Int128)Total, static (left, account) => left - account.Granted + account.Returned));

        public EscrowAccount Known(EscrowAccount report) => Accounts.GetValueOrDefault(report.Id, new EscrowAccount(report.Id, report.Holder, 0, 0, 0));

        public string? RefusalOf(EscrowAccount report, bool isFinal)
        {
            EscrowAccount known = Known(report);
            bool isOpen = !Closed.Contains(report.Id);
            EscrowAccount after = isOpen ? Join(report) : report;
            if (known.Holder != report.Holder || after.Spent > after.Granted - after.Returned)
            {
                return $"The report of account {report.Id} contradicts the ledger.";
            }

            // A request may arrive after its run has ended. Nobody could use or return that grant.
            if (!isOpen && !isFinal)
            {
                return $"Account {report.Id} is closed: a later run of its holder has recovered it.";
            }

            bool isBehind = report.Spent < known.Spent || report.Returned < known.Returned;
            return isFinal && isOpen && isBehind ? $"The holder's log is an old copy: the ledger knows more of account {report.Id}. Its rights stay frozen." : null;
        }

        public void TopUp(EscrowAccount report, long wanted, bool mayBePartial)
        {
            // A grant that the holder has not received counts as held, so it is sent again and not made again.
            EscrowAccount account = Accounts[report.Id] = Join(report);
            long grant = Math.Min(wanted - account.Held, Available);
            if (mayBePartial || account.Held + grant >= wanted)
            {
                Accounts[report.Id] = account with { Granted = account.Granted + Math.Clamp(grant, 0, long.MaxValue - account.Granted) };
            }
        }

        public void Close(EscrowAccount report)
        {
            EscrowAccount account = Join(report);
            Accounts[report.Id] = account with { Returned = account.Granted - account.Spent };
            Closed.Add(report.Id);
        }

        /// <summary>A report has more granted only if the ledger has lost data. Those rights exist, so they are counted.</summary>
        private EscrowAccount Join(EscrowAccount report)
        {
            EscrowAccount known = Known(report);
            return known with
            {
                Granted = Math.Max(known.Granted, report.Granted),
                Spent = Math.Max(known.Spent, report.Spent),
                Returned = Math.Max(known.Returned, report.Returned),
            };
        }
    }
}
