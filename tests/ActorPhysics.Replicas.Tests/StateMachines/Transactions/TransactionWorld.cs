using System.Globalization;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Transactions;
using static ActorPhysics.Replicas.Tests.StateMachines.Transactions.TransactionReplica;

namespace ActorPhysics.Replicas.Tests.StateMachines.Transactions;

/// <summary>
/// Three groups and clients that move money between them, one request at a time in an order drawn from a seed. Requests come late, twice or not at all, answers
/// are lost, clients die anywhere, time jumps past the horizon. Each part of a transaction leaves a mark, so halves of one can be seen.
/// </summary>
internal sealed class TransactionWorld
{
    private const int Groups = 3;
    private const int Accounts = 3;
    private const long Opening = 20;

    private readonly Random _random;
    private readonly TransactionReplica[] _groups = [.. Enumerable.Range(1, Groups).Select(number => new TransactionReplica((ulong)number))];
    private readonly List<(int Group, CommandKind Kind, byte[] Payload)> _late = [];
    private readonly SortedDictionary<ulong, (PartAnchor[] Parts, PartState Told)> _transactions = [];
    private readonly SortedDictionary<(ulong Moment, int Group, string Key), string> _seen = [];
    private ulong _now = 1_000_000;

    public TransactionWorld(int seed)
    {
        _random = new Random(seed);
        foreach (TransactionReplica group in _groups)
        {
            group.Shard.Now = _now;
            for (int account = 0; account < Accounts; account++)
            {
                group.Plain(KvCommands.Add($"account{account}", Opening));
            }
        }
    }

    /// <summary>How many moments were read of all groups.</summary>
    public int Audits { get; private set; }

    public int Committed => _transactions.Values.Count(transaction => transaction.Told == PartState.Committed);

    public void Run(int clients, int steps)
    {
        var running = new List<IEnumerator<bool>>();
        ulong nonce = 0;
        for (int step = 0; step < steps; step++)
        {
            while (running.Count < clients)
            {
                running.Add(Transfer(++nonce).GetEnumerator());
            }

            int turn = _random.Next(running.Count);
            if (_random.Next(60) == 0 || !running[turn].MoveNext())
            {
                running.RemoveAt(turn);
            }

            PassTime();
            DeliverLate();
            if (step % 4 == 0)
            {
                Audit();
            }

            if (_random.Next(40) == 0)
            {
                SettleOne();
            }
        }
    }

    /// <summary>Everybody is gone; nodes settle what is left. Then all is as it must be.</summary>
    public void SettleAndCheck()
    {
        while (SettleOne())
        {
            // Until nothing is left.
        }

        foreach ((ulong nonce, (PartAnchor[] parts, PartState told)) in _transactions)
        {
            int marks = parts.Count(part => _groups[part.Group.Value - 1].Read($"mark{nonce}") == "1");
            Assert.True(marks == 0 || marks == parts.Length, $"{marks} of {parts.Length} parts of transaction {nonce} took effect");
            Assert.False(told == PartState.Committed && marks == 0, $"transaction {nonce} was acknowledged and took no effect");
            Assert.False(told == PartState.Aborted && marks > 0, $"transaction {nonce} was said to be aborted and took effect");
        }

        long sum = _groups.Sum(group => Enumerable.Range(0, Accounts).Sum(account => long.Parse(group.Read($"account{account}"), CultureInfo.InvariantCulture)));
        Assert.Equal(Groups * Accounts * Opening, sum);
    }

    /// <summary>What a node does for a client that may be dead.</summary>
    private bool SettleOne()
    {
        if (_groups.SelectMany(LeftAt).FirstOrDefault() is not { Parts: not null } left)
        {
            return false;
        }

        var settlement = new TransactionSettlement(left.Id, left.Parts.Length);
        while (settlement.Next() is { Count: > 0 } orders)
        {
            Carry(settlement, left.Parts, orders[0], isReliable: true);
        }

        return true;
    }

    private static IEnumerable<(TransactionId Id, PartAnchor[] Parts)> LeftAt(TransactionReplica group)
    {
        TransactionTable? table = group.Shard.State.Transactions;
        return table is null ? [] : [.. table.Prepared.Select(part => (part.Id.Transaction, part.Parts.ToArray())), .. table.OpenDecisions.Select(open => (open.Id, open.Parts.ToArray()))];
    }

    private IEnumerable<bool> Transfer(ulong nonce)
    {
        TransactionId id = Id(nonce, _now);
        int[] groups = [.. Enumerable.Range(0, Groups).OrderBy(_ => _random.Next()).Take(_random.Next(2, Groups + 1))];
        string account = $"account{_random.Next(Accounts)}";
        PartAnchor[] parts = [.. groups.Select(group => Anchor((ulong)group + 1, account))];
        _transactions.Add(nonce, (parts, PartState.Unknown));
        var settlement = new TransactionSettlement(id, parts.Length);
        long amount = _random.Next(1, 12);
        for (uint part = 0; part < parts.Length && settlement.Decision == PartState.Unknown; part++)
        {
            long change = part == 0 ? -amount * (parts.Length - 1) : amount;
            PartOrder order = Order(id, part, account, parts, [], KvCommands.Add(account, change, atLeast: 0), KvCommands.Put($"mark{nonce}", "1"u8));
            for (int round = 0; round < 6; round++)
            {
                TransactionAnswer? answer = Send(groups[part], CommandKind.Prepare, TransactionCodec.Encode(order));
                yield return true;
                if (answer is { Obstacle: TransactionObstacle.Locked } && id.IsOlderThan(answer.Holder))
                {
                    var wound = new TransactionSettlement(answer.Holder, answer.HolderParts.Length);
                    while (wound.Next() is { Count: > 0 } steps)
                    {
                        Carry(wound, [.. answer.HolderParts], steps[_random.Next(steps.Count)], isReliable: false);
                        yield return true;
                    }
                }

                if (answer is { State: not PartState.Unknown })
                {
                    settlement.Hear(new PartNumber(part), answer.State, answer.Time, answer.Reason);
                    break;
                }
            }
        }

        while (!settlement.IsOver)
        {
            Tell(nonce, settlement);
            if (settlement.Next() is { Count: > 0 } orders)
            {
                Carry(settlement, parts, orders[_random.Next(orders.Count)], isReliable: false);
                yield return true;
            }
        }

        Tell(nonce, settlement);
    }

    /// <summary>What its client is told as soon as that is sure.</summary>
    private void Tell(ulong nonce, TransactionSettlement settlement)
    {
        PartState told = settlement.IsCommitted ? PartState.Committed : settlement is { Decision: PartState.Aborted, IsForgotten: false } ? PartState.Aborted : PartState.Unknown;
        (PartAnchor[] parts, PartState before) = _transactions[nonce];
        Assert.True(before == PartState.Unknown || before == told, $"transaction {nonce} was {before} and is {told}");
        _transactions[nonce] = (parts, told);
    }

    private void Carry(TransactionSettlement settlement, PartAnchor[] parts, SettlementOrder order, bool isReliable)
    {
        PartAnchor anchor = parts[order.Part.Value];
        (CommandKind kind, byte[] payload) = SettlementRequests.Of(settlement, order, anchor);
        int group = (int)anchor.Group.Value - 1;
        TransactionAnswer? answer = isReliable ? _groups[group].Tell(kind, payload) : Send(group, kind, payload);
        if (answer is not null)
        {
            Assert.True(SettlementRequests.TryHear(settlement, order, answer));
        }
    }

    /// <summary>A request that may come now, later or both, and whose answer may be lost.</summary>
    private TransactionAnswer? Send(int group, CommandKind kind, byte[] payload)
    {
        int fate = _random.Next(12);
        if (fate <= 1)
        {
            _late.Add((group, kind, payload));
        }

        return fate is 0 or 2 ? null : _groups[group].Tell(kind, payload) is var answer && fate == 3 ? null : answer;
    }

    private void DeliverLate()
    {
        if (_late.Count > 0 && _random.Next(10) == 0)
        {
            int next = _random.Next(_late.Count);
            (int group, CommandKind kind, byte[] payload) = _late[next];
            _late.RemoveAt(next);
            _groups[group].Tell(kind, payload);
        }
    }

    /// <summary>
    /// Reads everything as it was at a moment, in the middle of all that goes on: the money is there, each transaction is there as a whole or not at all, and whoever has read
    /// the moment before has read the same.
    /// </summary>
    private void Audit()
    {
        ulong moment = (_now - (ulong)_random.Next(800)) / ReadMoments.StepMs * ReadMoments.StepMs;
        foreach (TransactionReplica group in _groups.Where(group => group.Shard.State.Time.UnixMilliseconds <= moment && group.Shard.Now > moment))
        {
            group.Shard.Apply(CommandKind.NoteTime, []);
        }

        string[] accounts = [.. Enumerable.Range(0, Accounts).Select(account => $"account{account}")];
        string?[] balances = [.. from @group in Enumerable.Range(0, Groups) from account in accounts select ReadAt(moment, @group, account)];
        if (balances.Contains(null))
        {
            return;
        }

        Audits++;
        Assert.Equal(Groups * Accounts * Opening, balances.Sum(balance => long.Parse(balance!, CultureInfo.InvariantCulture)));
        foreach ((ulong nonce, (PartAnchor[] parts, _)) in _transactions.TakeLast(12))
        {
            string?[] marks = [.. parts.Select(part => ReadAt(moment, (int)part.Group.Value - 1, $"mark{nonce}"))];
            Assert.True(marks.Contains(null) || marks.Distinct().Count() == 1, $"at {moment} transaction {nonce} is there in part: {string.Join(", ", marks)}");
        }
    }

    private string? ReadAt(ulong moment, int group, string key)
    {
        string? value = _groups[group].ReadAt(moment, key);
        if (value is not null && !_seen.TryAdd((moment, group, key), value))
        {
            Assert.Equal(_seen[(moment, group, key)], value);
        }

        return value;
    }

    /// <summary>The groups' clocks are apart, and stand still while nothing is written.</summary>
    private void PassTime()
    {
        _now += _random.Next(400) == 0 ? TransactionLimits.HorizonMs : (ulong)_random.Next(3);
        TransactionReplica group = _groups[_random.Next(Groups)];
        group.Shard.Now = Math.Max(group.Shard.Now, _now + (ulong)_random.Next(100));
        if (_random.Next(200) == 0)
        {
            group.Shard.Restart();
        }
    }
}
