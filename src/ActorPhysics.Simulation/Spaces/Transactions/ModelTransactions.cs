using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Simulation.Spaces.Transactions;

/// <summary>
/// What a group knows of transactions and of the keys that they alone touch, as its trunk tells it. The rules are written down here once more and share no code
/// with what they judge but the reading and writing of bytes.
/// </summary>
internal sealed class ModelTransactions(ModelGroup group)
{
    private readonly SortedDictionary<TransactionPartId, Part> _parts = [];
    private readonly SortedDictionary<SpaceKey, Value> _values = [];
    private readonly SortedSet<(SessionId, CommandSequence)> _executed = [];
    private readonly ModelWrites _writes = new(group);
    private (KeyRange Range, LogTime Until)? _bar;
    private ModelRewinds _rewinds;

    /// <summary>Whether the part was refused because something that its transaction had read was not so any more, or never was.</summary>
    public bool IsOutdated(TransactionPartId part) => ReferenceEquals(_parts.GetValueOrDefault(part), Part.Outdated);

    /// <summary>What the trunk makes of a part.</summary>
    public PartState StateOf(TransactionPartId part) => _parts.TryGetValue(part, out Part? known) ? known.State : PartState.Unknown;

    /// <summary>How each part ended that the group ever heard of, or that it is prepared still.</summary>
    public IEnumerable<(TransactionPartId Part, PartState State)> Known => _parts.Select(part => (part.Key, part.Value.State));

    /// <summary>An entry begins; the group's time is its time.</summary>
    public void EntryBegins() => _bar = _bar is { } bar && bar.Until > group.Time ? bar : null;

    /// <summary>The group's time goes back to that of the entry, if it is far ahead of it.</summary>
    public void Rewind(LogTime now)
    {
        _rewinds = _rewinds with { HasHappened = true };
        if (group.Time.MillisecondsSince(now) <= TransactionLimits.MaxAheadMs)
        {
            return;
        }

        _rewinds = _rewinds.After(group.Time, now);
        _writes.Stop();
        group.Time = now;
        if (_bar is { } bar && bar.Until != LogTime.Never)
        {
            _bar = (bar.Range, new LogTime(now.UnixMilliseconds + TransactionLimits.HandoffGraceMs));
        }
    }

    /// <summary>Call after every command.</summary>
    public void NoteHandoffs() => _writes.NoteHandoffs();

    public void Obey(in CommandView command, LogIndex index, EntryOrdinal ordinal)
    {
        switch (command.Kind)
        {
            case CommandKind.User:
                Write(command.Payload.ToArray(), (command.Session, command.Sequence), new ValueVersion(index, ordinal));
                break;
            case CommandKind.TrackWrites when command.Payload.IsEmpty || group.Owns(new SpaceKey([.. command.Payload])):
                _writes.Track();
                break;
            case CommandKind.Execute or CommandKind.Prepare when TransactionCodec.TryDecode(command.Payload, out PartOrder? order):
                Begin(order, command.Kind == CommandKind.Prepare, command.SharesKeys, new ValueVersion(index, ordinal));
                break;
            case CommandKind.Finish when TransactionCodec.TryDecode(command.Payload, out FinishOrder? order):
                Finish(order, new ValueVersion(index, ordinal));
                break;
            case CommandKind.Probe when TransactionCodec.TryDecode(command.Payload, out NamedPart? order) && IsNew(order.Id, order.Key):
                _parts.Add(order.Id, Part.Buried);
                break;
            case CommandKind.Conclude:
                for (var reader = new CommandBatchReader(command.Payload); reader.TryRead(out CommandView one);)
                {
                    Obey(one, index, ordinal);
                }

                break;
            case CommandKind.Close:
                _bar = (KeyRange.All, LogTime.Never);
                break;
            default:
                break;
        }
    }

    /// <summary>Whether a range may be handed out: nothing that is prepared has keys in it. Otherwise nothing new is prepared there for a while.</summary>
    public bool MayHandOut(KeyRange range)
    {
        bool isHeld = Prepared.Any(part => part.Written.Concat(part.Read).Any(key => Contains(range, key)));
        _bar = !isHeld ? null : _bar is { } bar && bar.Range == range ? bar : (range, new LogTime(group.Time.UnixMilliseconds + TransactionLimits.HandoffGraceMs));
        return !isHeld;
    }

    /// <summary>What goes along with a range: its keys, and how parts ended, wherever their keys are.</summary>
    public Parcel HandOut(KeyRange range)
    {
        ImmutableArray<KeyValuePair<SpaceKey, Value>> values = [.. _values.Where(value => Contains(range, value.Key))];
        foreach ((SpaceKey key, _) in values)
        {
            _values.Remove(key);
        }

        return new Parcel(values, [.. _parts.Where(part => part.Value.State != PartState.Prepared)], [.. _executed]) { Rewinds = _rewinds };
    }

    public void TakeIn(Parcel parcel)
    {
        foreach ((SpaceKey key, Value value) in parcel.Values)
        {
            _values[key] = value;
        }

        foreach ((TransactionPartId id, Part part) in parcel.Ended)
        {
            _parts.TryAdd(id, part);
        }

        _executed.UnionWith(parcel.Executed);
        _rewinds = _rewinds.Join(parcel.Rewinds);
    }

    private IEnumerable<Part> Prepared => _parts.Values.Where(part => part.State == PartState.Prepared);

    /// <summary>A plain command waits for those who hold its key: nothing happens. Otherwise it counts as a write, once, even if it changes nothing.</summary>
    private void Write(ReadOnlyMemory<byte> command, (SessionId, CommandSequence) id, ValueVersion place)
    {
        SpaceKey key = KeyOf(command);
        bool isHeld = Prepared.Any(part => part.Written.Contains(key) || part.Read.Contains(key));
        if (isHeld || !group.Owns(key) || !_executed.Add(id))
        {
            return;
        }

        _writes.Record([key], group.Time);
        if (Try([command], place) is { } after)
        {
            _values[key] = after[key];
        }
    }

    private void Begin(PartOrder order, bool prepares, bool shares, ValueVersion place)
    {
        if (!IsNew(order.Id, order.Key))
        {
            return;
        }

        ImmutableArray<SpaceKey> written = [.. order.Commands.Select(KeyOf).Distinct()];
        ImmutableArray<SpaceKey> read = [.. order.Checks.Select(check => KeyOf(check.Query)).Distinct().Except(written)];
        bool isAhead = order.Id.Transaction.Start.MillisecondsSince(group.Time) > TransactionLimits.MaxAheadMs;
        ImmutableArray<ReadOnlyMemory<byte>> adds = [.. order.Commands.Where((_, index) => shares && IsShared(order, index))];
        bool isHeld = written.Any(key => !MayWrite(key, adds)) || read.Any(key => Prepared.Any(part => part.Written.Contains(key)));
        bool isBarred = prepares && _bar is { } bar && written.Concat(read).Any(key => Contains(bar.Range, key));
        bool isBeforeRewind = order.Id.Transaction.Start < _rewinds.FirstStart;
        if (isAhead || isBeforeRewind || isHeld || isBarred || !written.Concat(read).All(group.Owns))
        {
            return;
        }

        bool isSnapshotKept = order.Snapshot == default || written.IsEmpty || order.Snapshot >= _rewinds.FirstSnapshot;
        bool isSo = order.Checks.All(Holds) && isSnapshotKept && _writes.AreUnchangedSince(order.Snapshot, written);
        SortedDictionary<SpaceKey, Value>? after = isSo ? Try(order.Commands, place) : null;
        if (after is null)
        {
            _parts.Add(order.Id, isSo ? Part.Buried : Part.Outdated);
            return;
        }

        var part = new Part(prepares ? PartState.Prepared : PartState.Committed, written, read, after, group.Time) { Adds = adds };
        _parts.Add(order.Id, part);
        if (!prepares)
        {
            TakeEffect(part, place, group.Time);
        }
    }

    private static bool IsShared(PartOrder order, int index) => !order.WantsResultOf(index) && order.Snapshot == default
        && KvRequest.TryRead(order.Commands[index].Span, out KvRequest request, out _) && request.Operation == KvOperation.Add
        && order.Commands.Concat(order.Checks.Select(check => check.Query)).Count(other => KeyOf(other) == KeyOf(order.Commands[index])) == 1;

    /// <summary>The key is free; or all only add to it, and each add succeeds after all other debits.</summary>
    private bool MayWrite(SpaceKey key, ImmutableArray<ReadOnlyMemory<byte>> ownAdds)
    {
        Part[] holders = [.. Prepared.Where(part => part.Written.Contains(key) || part.Read.Contains(key))];
        ReadOnlyMemory<byte>[] adds = [.. holders.SelectMany(part => part.Adds).Concat(ownAdds).Where(add => KeyOf(add) == key)];
        return holders.Length == 0 || (adds.Length == holders.Length + 1
            && adds.Index().All(last => Try([.. adds.Where((add, index) => index != last.Index && IsDebit(add)), last.Item], default) is not null));
    }

    private static bool IsDebit(ReadOnlyMemory<byte> add) => KvRequest.TryRead(add.Span, out KvRequest request, out _) && request.Value[0] == '-';

    private void Finish(FinishOrder order, ValueVersion place)
    {
        if (!_parts.TryGetValue(order.Id, out Part? part) || part.State != PartState.Prepared)
        {
            if (!order.IsCommitted && IsNew(order.Id, order.Key))
            {
                _parts.Add(order.Id, Part.Buried);
            }

            return;
        }

        if (!order.IsCommitted)
        {
            _parts[order.Id] = Part.Buried;
        }
        else if (order.Time >= part.Time && order.Time.MillisecondsSince(group.Time) <= TransactionLimits.MaxAheadMs)
        {
            _parts[order.Id] = part with { State = PartState.Committed };
            TakeEffect(part, place, order.Time);
            group.Time = LogTime.Max(group.Time, order.Time);
        }
        else if (order.Time >= part.Time && _rewinds.HasHappened)
        {
            _parts[order.Id] = part with { State = PartState.Committed };
            TakeEffect(part, place, group.Time);
            _rewinds = _rewinds.AfterCommitOutOfTime(group.Time);
        }
    }

    private bool IsNew(TransactionPartId id, SpaceKey key) =>
        !_parts.ContainsKey(id) && group.Owns(key) && group.Time.MillisecondsSince(id.Transaction.Start) < TransactionLimits.HorizonMs;

    private void TakeEffect(Part part, ValueVersion place, LogTime committed)
    {
        _writes.Record(part.Written, committed);
        SortedDictionary<SpaceKey, Value> sums = Try(part.Adds, place)!;
        foreach ((SpaceKey key, Value value) in part.After)
        {
            _values[key] = sums.GetValueOrDefault(key, value);
        }
    }

    private bool Holds(TransactionCheck check)
    {
        var answer = new ArrayBufferWriter<byte>();
        if (_values.TryGetValue(KeyOf(check.Query), out Value? value))
        {
            KvResults.Write(answer, KvOutcome.Found, value.Version, Encoding.UTF8.GetBytes(value.Text));
        }
        else
        {
            KvResults.Write(answer, KvOutcome.NotFound, default);
        }

        return AnswerDigest.Matches(check.Expected.Span, answer.WrittenSpan);
    }

    /// <summary>What the keys hold when the commands have taken effect; null when one of them is objected to.</summary>
    private SortedDictionary<SpaceKey, Value>? Try(ImmutableArray<ReadOnlyMemory<byte>> commands, ValueVersion place)
    {
        var after = new SortedDictionary<SpaceKey, Value>();
        foreach (ReadOnlyMemory<byte> command in commands)
        {
            KvRequest.TryRead(command.Span, out KvRequest request, out _);
            SpaceKey key = KeyOf(command);
            string text = Encoding.UTF8.GetString(request.Value);
            string? present = after.GetValueOrDefault(key, _values.GetValueOrDefault(key)!)?.Text;
            if (request.Operation == KvOperation.CompareAndSet && present != (request.ExpectsValue ? Encoding.UTF8.GetString(request.Expected) : null))
            {
                return null;
            }

            if (request.Operation == KvOperation.Add)
            {
                long sum = long.Parse(present ?? "0", CultureInfo.InvariantCulture) + long.Parse(text, CultureInfo.InvariantCulture);
                if (request.ExpectsValue && sum < long.Parse(Encoding.UTF8.GetString(request.Expected), CultureInfo.InvariantCulture))
                {
                    return null;
                }

                text = sum.ToString(CultureInfo.InvariantCulture);
            }

            after[key] = new Value(text, place);
        }

        return after;
    }

    private bool Contains(KeyRange range, SpaceKey key) => range.Contains(KeyPoint.Of(group.Kind, key));

    private static SpaceKey KeyOf(ReadOnlyMemory<byte> request)
    {
        KvRequest.TryRead(request.Span, out KvRequest read, out _);
        return new SpaceKey([.. read.Key]);
    }

    /// <summary>What goes along with a range.</summary>
    public sealed class Parcel
    {
        internal Parcel(ImmutableArray<KeyValuePair<SpaceKey, Value>> values, ImmutableArray<KeyValuePair<TransactionPartId, Part>> ended, ImmutableArray<(SessionId, CommandSequence)> executed) =>
            (Values, Ended, Executed) = (values, ended, executed);

        internal ImmutableArray<KeyValuePair<SpaceKey, Value>> Values { get; }
        internal ImmutableArray<KeyValuePair<TransactionPartId, Part>> Ended { get; }
        internal ImmutableArray<(SessionId, CommandSequence)> Executed { get; }
        internal ModelRewinds Rewinds { get; init; }
    }

    internal sealed record Value(string Text, ValueVersion Version);

    internal sealed record Part(PartState State, ImmutableArray<SpaceKey> Written, ImmutableArray<SpaceKey> Read, SortedDictionary<SpaceKey, Value> After, LogTime Time)
    {
        /// <summary>The commands that share their keys.</summary>
        public ImmutableArray<ReadOnlyMemory<byte>> Adds { get; init; } = [];

        /// <summary>Of no account which keys it would have held.</summary>
        public static Part Buried { get; } = new(PartState.Aborted, [], [], [], default);

        /// <summary>As <see cref="Buried"/>, for what was read and was not so.</summary>
        public static Part Outdated { get; } = new(PartState.Aborted, [], [], [], default);
    }
}
