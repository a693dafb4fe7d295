using System.IO.Hashing;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Monitors;

/// <summary>
/// Sees everything that crosses the ports of every replica, and what truly lies on the disks, and lets the monitors judge it at every step. It
/// only looks: a run with monitors and one without are the same run.
/// </summary>
internal sealed class Observatory
{
    // One broken rule breaks others at once; more than these say nothing new.
    private const int MostEvidence = 32;
    private readonly EventQueue _events;
    private readonly List<Evidence> _evidence = [];
    private readonly Monitor[] _monitors;
    private readonly VouchMonitor _vouches;
    private readonly MembershipMonitor _membership;
    private readonly List<Subject> _subjects = [];
    private TraceHash _hash;

    public Observatory(EventQueue events, GroupConfiguration configuration)
    {
        _events = events;
        Configuration = configuration;
        Book = new ConfigurationBook(configuration);
        Trunk = new TrunkMonitor(this);
        Authority = new AuthorityMonitor(this);
        Ownership = new OwnershipMonitor(this);
        _membership = new MembershipMonitor(this);
        _monitors =
        [
            new ElectionMonitor(this),
            new FencingMonitor(this),
            new AcknowledgementMonitor(this),
            _vouches = new VouchMonitor(this),
            new CommitMonitor(this),
            new LogMatchingMonitor(this),
            Trunk,
            _membership,
            new LeaderCompletenessMonitor(this),
            new DurabilityMonitor(this),
            new CopiesMonitor(this),
            new StateMonitor(this),
            new BoundaryMonitor(this),
            new TrimMonitor(this),
            new ReseedMonitor(this),
            new RecoveryMonitor(this),
            new AnswerMonitor(this),
            Authority,
            Ownership,
        ];
    }

    /// <summary>What the group was founded with.</summary>
    public GroupConfiguration Configuration { get; }
    public ConfigurationBook Book { get; }
    public TrunkMonitor Trunk { get; }
    public AuthorityMonitor Authority { get; }
    public OwnershipMonitor Ownership { get; }
    public RecordDecoder Decoder { get; } = new();
    public IReadOnlyList<Subject> Subjects => _subjects;
    public IReadOnlyList<Evidence> Evidence => _evidence;
    public bool HasEvidence => OutsideVerdict?.Invoke() ?? _evidence.Count > 0;

    /// <summary>The places of the log whose command some replica has executed.</summary>
    public HashSet<(LogIndex Index, EntryOrdinal Ordinal)> Executed { get; } = [];

    /// <summary>If set, this ends the run in place of the monitors, so that a bug runs on until it shows from outside.</summary>
    public Func<bool>? OutsideVerdict { get; set; }

    /// <summary>False for a group whose log does not start empty. Then only the product's own faults are reported.</summary>
    public bool HasMonitors { get; init; } = true;
    public CoverageMarks Marks { get; } = new();

    /// <summary>Where each thing that happens is told, for people; null when nobody reads.</summary>
    public ITraceWriter? Trace { get; set; }

    /// <summary>Hears of every change of a role; null when nobody listens.</summary>
    public Action<Subject, LineRole>? RoleTaken { get; set; }

    /// <summary>Hears of each piece of evidence; null when nobody listens.</summary>
    public Action? Reported { get; init; }

    public WorldTime Now => _events.Now;
    public TraceHash Hash => _hash;

    /// <summary>How often anybody began to lead.</summary>
    public int Elections { get; private set; }

    public void Add(Subject subject)
    {
        if (_subjects.Find(other => other.Id == subject.Id) is { } namesake)
        {
            // Even one that waits to become a member speaks to the group, and would be taken for the other.
            Report(Symptom.WrongConfiguration, InvariantNames.MembershipSafety, $"nodes {namesake.Index + 1} and {subject.Index + 1} hold a {subject.Id} each");
        }

        _subjects.Add(subject);
    }

    /// <summary>What the replica's word stands for is in its memory, and nobody can see it there: its disk refuses to take it.</summary>
    public bool IsUnseen(Subject subject) => subject.IsHidden && Configuration.FailureModel.Acknowledgement == AcknowledgementMeaning.Appended;

    public void Report(Symptom symptom, string invariant, string detail)
    {
        if (_evidence.Count < MostEvidence)
        {
            var evidence = new Evidence(symptom, invariant, detail, _events.Now.SinceBeginning);
            _evidence.Add(evidence);
            Reported?.Invoke();
            Trace?.Note($"!! {evidence}");
        }
    }

    /// <summary>The product stopped itself.</summary>
    public void ProductFault(Subject subject, Exception fault)
    {
        string invariant = (fault as InvariantViolationException)?.Invariant ?? fault.GetType().Name;
        Each(subject, static (monitor, subject) => monitor.Stopped(subject));
        Report(Symptom.InvariantThrown, invariant, $"{subject.Id}: {fault.Message}");
    }

    /// <summary>Something was thrown that nobody expected.</summary>
    public void Thrown(Exception fault)
    {
        string where = fault.StackTrace?.Split('\n')[0].Split(" in ")[0].Trim() ?? "";
        Report(Symptom.InvariantThrown, (fault as InvariantViolationException)?.Invariant ?? fault.GetType().Name, $"{fault.GetType().Name}: {fault.Message} {where}");
    }

    public void Started(Subject subject) => Each(subject, static (monitor, subject) => monitor.Started(subject));

    public void Crashed(Subject subject) => Each(subject, static (monitor, subject) => monitor.Crashed(subject));

    public void TurnEnded(Subject subject)
    {
        foreach (Monitor monitor in MonitorsOf(subject))
        {
            monitor.TurnEnded(subject);
        }
    }

    public void Written(Subject subject, HistoryEvent record, ReadOnlySpan<byte> payload)
    {
        Add(1, subject.Id.Value);
        _hash.Add(XxHash3.HashToUInt64(payload));
        Marks.Written(record);
        NoteConfigurations(subject, record);
        foreach (Monitor monitor in MonitorsOf(subject))
        {
            monitor.Written(subject, record);
        }
    }

    public void DurableChanged(Subject subject) => Each(subject, static (monitor, subject) => monitor.DurableChanged(subject));

    public void Sent(Subject subject, LineMessage message)
    {
        Add(2, message.Envelope.To.Value);
        _hash.Add(message.Envelope.Epoch.Value);
        _hash.Add(subject.Id.Value);
        Marks.Sent(message);
        if (message is AppendEntries or SnapshotChunk)
        {
            _subjects.Find(other => other.Id == message.Envelope.To)?.IsFed();
        }

        // A replica whose disk went back is held to nothing, but its leader is still held to what it says.
        foreach (Monitor monitor in subject.IsRolledBack && HasMonitors ? [_vouches] : MonitorsOf(subject))
        {
            monitor.Sent(subject, message);
        }
    }

    public void RoleChanged(Subject subject, RoleChanged change)
    {
        Add(3, subject.Id.Value);
        _hash.Add((ulong)change.Role);
        Elections += change.Role == LineRole.Leader ? 1 : 0;
        Marks.Role(change.Role);
        RoleTaken?.Invoke(subject, change.Role);
        foreach (Monitor monitor in MonitorsOf(subject))
        {
            monitor.RoleChanged(subject, change);
        }
    }

    public void Answered(OperationRecord operation, ReadOnlyMemory<byte> proof)
    {
        Add(4, operation.Number);
        _hash.Add(XxHash3.HashToUInt64(operation.Result));
        Trace?.Note($"{operation} {Where(operation)}");
        foreach (Monitor monitor in _monitors)
        {
            monitor.Answered(operation, proof);
        }
    }

    /// <summary>A command stands at a place in the log; a query stands nowhere, but was answered from a state.</summary>
    private static string Where(OperationRecord operation) =>
        operation.Drawn.IsQuery ? $"as of {operation.Frontier}" : $"at {operation.Place}, committed through {operation.Frontier}";

    public void Extended(LogEntry entry)
    {
        if (entry is ConfigurationEntry configured)
        {
            Book.Extend(configured);
        }

        foreach (Monitor monitor in _monitors)
        {
            monitor.TrunkExtended(entry);
        }
    }

    /// <summary>A replica answers a request.</summary>
    /// <param name="readLevel">Null for a command.</param>
    public void Told(Subject subject, Coordinate frontier, ConsistencyLevel? readLevel)
    {
        foreach (Monitor monitor in MonitorsOf(subject))
        {
            if (readLevel is { } level)
            {
                monitor.Served(subject, level, frontier);
            }

            monitor.Told(subject, frontier);
        }
    }

    private void NoteConfigurations(Subject subject, HistoryEvent record)
    {
        if (!HasMonitors || record is not EntriesAppended appended)
        {
            return;
        }

        foreach (LogEntry entry in appended.Entries)
        {
            if (entry is ConfigurationEntry configured && Book.Note(configured, subject.Memory) is (var booked, true))
            {
                _membership.Proposed(subject, booked);
            }
        }
    }

    private void Add(ulong kind, ulong who)
    {
        _hash.Add((ulong)_events.Now.Microseconds);
        _hash.Add((kind << 56) ^ who);
    }

    private Monitor[] MonitorsOf(Subject subject) => subject.IsRolledBack || !HasMonitors ? [] : _monitors;

    private void Each(Subject subject, Action<Monitor, Subject> look)
    {
        foreach (Monitor monitor in MonitorsOf(subject))
        {
            look(monitor, subject);
        }
    }
}
