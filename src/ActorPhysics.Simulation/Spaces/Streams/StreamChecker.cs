using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Streams;

/// <summary>One attempt to append. Each of its events carries the attempt's number as its data.</summary>
/// <param name="Epoch">Null for a writer that does not fence.</param>
internal sealed record AppendAttempt(int Number, string Stream, long? Epoch, long[] Sequences, string? Tag)
{
    public bool IsStored { get; set; }
    public bool IsRefused { get; set; }
    public WorldTime Began { get; set; }
    public WorldTime AcknowledgedAt { get; set; } = WorldTime.Never;
}

/// <summary>Checks what the clients of streams are told, from their view alone. An append counts as stored once it is acknowledged, or any of it is read.</summary>
internal sealed class StreamChecker(Action<Symptom, string, string> report)
{
    private readonly List<AppendAttempt> _attempts = [];
    private readonly List<AppendAttempt> _stored = [];
    private readonly Dictionary<string, History> _streams = [];

    public IReadOnlyList<AppendAttempt> Attempts => _attempts;
    public int Stored => _stored.Count;

    public AppendAttempt Begin(string stream, long? epoch, long[] sequences, string? tag)
    {
        _attempts.Add(new AppendAttempt(_attempts.Count, stream, epoch, sequences, tag));
        return _attempts[^1];
    }

    public void Acknowledged(AppendAttempt attempt, long last)
    {
        Require(last == attempt.Sequences[^1], Symptom.WrongResult, InvariantNames.StateMachineSafety, () => $"{Describe(attempt)} was stored through {last}");
        Store(attempt);
    }

    public void Refused(AppendAttempt attempt)
    {
        attempt.IsRefused = true;
        RequireOneOutcome(attempt);
    }

    public void Fenced(string stream, StreamInfo fence)
    {
        Of(stream).Fences.Add(fence);
        Of(stream).Stored.ForEach(attempt => RequireOrder(attempt, fence));
    }

    public void Deleting(string stream, long through) => Of(stream).DeletedThrough = Math.Max(Of(stream).DeletedThrough, through);

    public void Opened(StreamConsumer consumer) => AddPosition(consumer, isOpening: true);

    public void Committed(StreamConsumer consumer) => AddPosition(consumer, isOpening: false);

    /// <summary>A reader of one stream or, without a name, of a feed.</summary>
    public Reader NewReader(string? stream, string? tag = null, long after = 0) => new(this, stream, tag, after);

    private static string Describe(AppendAttempt attempt) => $"append {attempt.Number} of {attempt.Stream} [{string.Join(' ', attempt.Sequences)}]";

    private History Of(string stream) => _streams.TryGetValue(stream, out History? history) ? history : _streams[stream] = new History();

    private void Store(AppendAttempt attempt)
    {
        if (attempt.IsStored)
        {
            return;
        }

        attempt.IsStored = true;
        RequireOneOutcome(attempt);
        History history = Of(attempt.Stream);
        history.Fences.ForEach(fence => RequireOrder(attempt, fence));
        AppendAttempt? rival = history.Stored.Find(other => other.Sequences[0] <= attempt.Sequences[^1] && attempt.Sequences[0] <= other.Sequences[^1]);
        Require(rival is null, Symptom.WrongResult, InvariantNames.StateMachineSafety, () => $"{Describe(attempt)} overlaps {Describe(rival!)}");
        history.Stored.Add(attempt);
        _stored.Add(attempt);
    }

    private void RequireOneOutcome(AppendAttempt attempt) =>
        Require(!(attempt.IsStored && attempt.IsRefused), Symptom.FalseRefusal, InvariantNames.TruthfulRefusal, () => $"{Describe(attempt)} was refused, and is stored");

    /// <summary>No interleaving: a fence has all events of earlier epochs before it, and all others after it.</summary>
    private void RequireOrder(AppendAttempt attempt, StreamInfo fence) => Require(
        attempt.Epoch < fence.Epoch ? attempt.Sequences[^1] <= fence.LastSequence : attempt.Sequences[0] > fence.LastSequence,
        Symptom.FencedWordObeyed,
        InvariantNames.EpochFencing,
        () => $"{Describe(attempt)} of epoch {attempt.Epoch} is stored, but epoch {fence.Epoch} began after {fence.LastSequence}");

    /// <summary>An opening returns at least what any earlier epoch has committed, whichever reply comes first.</summary>
    private void AddPosition(StreamConsumer consumer, bool isOpening)
    {
        List<(long Epoch, long Position, bool IsOpening)> positions = Of(consumer.Stream).Positions;
        bool isCrossed = positions.Exists(other => other.Epoch < consumer.Epoch
            ? isOpening && other.Position > consumer.Position
            : other.Epoch > consumer.Epoch && other.IsOpening && other.Position < consumer.Position);
        Require(!isCrossed, Symptom.FencedWordObeyed, InvariantNames.EpochFencing, () => $"a fenced consumer of {consumer.Stream} committed, near {consumer.Position}");
        positions.Add((consumer.Epoch, consumer.Position, isOpening));
    }

    private void Require(bool holds, Symptom symptom, string invariant, Func<string> detail)
    {
        if (!holds)
        {
            report(symptom, invariant, detail());
        }
    }

    /// <summary>What one reader was given, over all the times that it resumed.</summary>
    internal sealed class Reader(StreamChecker checker, string? stream, string? tag, long after)
    {
        private readonly HashSet<(string Stream, long Sequence)> _seen = [];
        private readonly Dictionary<string, long> _last = [];
        private readonly Dictionary<string, long> _cliffs = [];
        private int _owed;
        private int _checked;

        /// <summary>Names a stored append that it has not been given; null if there is none.</summary>
        public string? Gap => FindMissing(Source.Count) is { } missing ? $"{Name} lacks {Describe(missing)}" : null;

        private List<AppendAttempt> Source => stream is null ? checker._stored : checker.Of(stream).Stored;

        private string Name => stream is null ? $"the feed of {tag ?? "all events"}" : $"a read of {stream}";

        /// <summary>A read to the end begins: it must return all that is stored by now.</summary>
        public void Begin() => _owed = Source.Count;

        public void End() => ReportSkipped(FindMissing(_owed));

        public void See(StreamEvent read)
        {
            AppendAttempt attempt = checker._attempts[BitConverter.ToInt32(read.Data.Span)];
            bool isRight = attempt.Stream == read.Stream && attempt.Sequences.Contains(read.Sequence) && (tag is null || tag == attempt.Tag);
            checker.Require(isRight, Symptom.WrongResult, InvariantNames.StateMachineSafety, () => $"{Name} has {Describe(attempt)} at {read.Sequence} of {read.Stream}");
            checker.Store(attempt);
            if (read.Sequence > _last.GetValueOrDefault(read.Stream, after) + 1)
            {
                // A live feed has no end at which the gap would show.
                ReportSkipped(checker.Of(read.Stream).Stored.Find(earlier => Lacks(earlier, before: read.Sequence)));
            }

            Advance(read.Stream, read.Sequence);
            _seen.Add((read.Stream, read.Sequence));
        }

        public void See(StreamCliffException cliff)
        {
            checker.Require(checker.Of(cliff.Stream).Fences.Count == 0, Symptom.StrandedBelowCliff, InvariantNames.TrimSafety, () => $"in a pinned stream: {cliff.Message}");
            Advance(cliff.Stream, cliff.MissingThrough);
            _cliffs[cliff.Stream] = cliff.MissingThrough;
        }

        private void Advance(string name, long sequence)
        {
            long last = _last.GetValueOrDefault(name, after);
            checker.Require(sequence > last, Symptom.WrongRead, InvariantNames.ExactlyOnce, () => $"{Name} returned {sequence} of {name} after {last}");
            _last[name] = sequence;
        }

        private AppendAttempt? FindMissing(int count)
        {
            for (; _checked < count; _checked++)
            {
                if (Lacks(Source[_checked], before: long.MaxValue))
                {
                    return Source[_checked];
                }
            }

            return null;
        }

        private bool Lacks(AppendAttempt attempt, long before)
        {
            long excused = Math.Max(_cliffs.GetValueOrDefault(attempt.Stream, after), checker.Of(attempt.Stream).DeletedThrough);
            return (tag is null || tag == attempt.Tag)
                && attempt.Sequences.Any(sequence => sequence > excused && sequence < before && !_seen.Contains((attempt.Stream, sequence)));
        }

        private void ReportSkipped(AppendAttempt? missing) =>
            checker.Require(missing is null, Symptom.StaleRead, InvariantNames.ReadFreshness, () => $"{Name} skipped {Describe(missing!)}");
    }

    private sealed class History
    {
        public List<AppendAttempt> Stored { get; } = [];
        public List<StreamInfo> Fences { get; } = [];
        public List<(long Epoch, long Position, bool IsOpening)> Positions { get; } = [];
        public long DeletedThrough { get; set; }
    }
}
