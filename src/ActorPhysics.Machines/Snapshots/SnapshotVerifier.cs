using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.ExceptionServices;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Serialization.Inspection;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Snapshots;

namespace ActorPhysics.Machines.Snapshots;

/// <summary>Captures and restores the machines of one definition, and checks that a capture restores the state that it was taken from.</summary>
[Experimental("APINTERNAL")]
public sealed class SnapshotVerifier
{
    public const string LeftUnread = "Restore leaves a part of the snapshot unread.";

    private readonly string _name;
    private readonly Func<IReplicatedStateMachine> _create;
    private readonly CapturedTypes _types = new();
    private readonly bool _triesRestore;
    private IReplicatedStateMachine? _unused;
    private Lazy<FieldSample?> _initialFields;

    /// <summary>Tries the initial state, which also shows the state's type and comparers.</summary>
    public SnapshotVerifier(string name, Func<IReplicatedStateMachine> create, bool triesInitialState, string? obstacle)
    {
        (_name, _create, Obstacle) = (name, create, obstacle);
        _triesRestore = triesInitialState && obstacle is null;
        _initialFields = new(() => RoundTrip.OrNull(() => FieldSample.Of(create())));
        if (triesInitialState)
        {
            using var scope = new CaptureScope(_types) { CollectsHints = true };
            InitialFault = RoundTrip.Attempt(() =>
            {
                IReplicatedStateMachine first = create();
                _unused = obstacle is null ? null : first;
                _initialFields = new(FieldSample.Of(first));
                using IStateCapture capture = first.Capture();
                Written initial = Write(capture);
                UsesJson = initial.Scope.HasJson;
                Restorable(initial);
            });
            Problem ??= scope.Problem;
        }
    }

    /// <summary>Why no second instance may be made, so that only a capture's JSON is read back; null if one may.</summary>
    public string? Obstacle { get; }

    /// <summary>Why the initial state does not come back; null if it does.</summary>
    public Exception? InitialFault { get; }

    /// <summary>The member of the state's type that JSON cannot restore, with the remedy; null if there is none.</summary>
    public string? Problem { get; private set; }

    /// <summary>Whether the initial state was captured as JSON.</summary>
    public bool UsesJson { get; private set; }

    /// <summary>Whether a snapshot must also bring back the fields that Capture does not name.</summary>
    public bool ChecksFields { get; init; }

    /// <summary>For a snapshot that has been captured.</summary>
    public StrictMark Mark => _types.Mark;

    /// <summary>With an <see cref="Obstacle"/>, the instance that showed the initial state goes to the first replica: verification costs no call of the factory.</summary>
    public IReplicatedStateMachine Create() => Interlocked.Exchange(ref _unused, null) ?? _create();

    public CaptureScope Enter(bool isPart = false) => new(_types) { IsPart = isPart };

    /// <summary>A Capture that throws fails the snapshot and not the replica, so the exception is thrown when the capture is written.</summary>
    public IStateCapture Capture(IReplicatedStateMachine machine)
    {
        using var scope = new CaptureScope(_types) { Machine = machine };
        try
        {
            return machine.Capture() ?? throw new InvalidOperationException($"Capture of state machine '{_name}' returned null.");
        }
        catch (Exception fault) when (fault is not InvariantViolationException)
        {
            return new FailedCapture(fault);
        }
    }

    /// <summary>Taken together with a capture that may become a snapshot.</summary>
    public FieldSample? Sample(IReplicatedStateMachine machine) => ChecksFields ? FieldSample.Of(machine) : null;

    /// <inheritdoc cref="FieldSample.Doubt"/>
    public FieldInfo? DoubtAbout(IReplicatedStateMachine machine) => Sample(machine)?.Doubt(_initialFields.Value, isRestoreTried: _triesRestore);

    /// <summary>For a machine of which no second instance is made.</summary>
    /// <exception cref="UnrestorableStateException">A field would be lost.</exception>
    public void RequireNoSureLoss(FieldSample? fields, bool isOnDisk)
    {
        if (fields?.SureLoss(_initialFields.Value, isOnDisk) is { } loss)
        {
            throw Unrestorable(new InvalidDataException(loss));
        }
    }

    /// <summary>A capture that writes nothing unless it restores, and throws <see cref="UnrestorableStateException"/> otherwise.</summary>
    public IStateCapture Verified(IStateCapture capture, FieldSample? fields = null)
    {
        var verified = new Lazy<ParcelBytes>(() => Verify(capture, fields));
        return new DelegatingCapture(output => verified.Value.Picture().WriteTo(output), capture);
    }

    /// <summary>What JSON loses of a running machine's state; null if nothing. The replica waits, so only a state with unusual members is restored.</summary>
    public string? JsonLossIn(IReplicatedStateMachine machine) => !UsesJson ? null : RoundTrip.Attempt(() =>
    {
        using IStateCapture capture = Capture(machine);
        if (Write(capture).Scope.HasUnusualMembers)
        {
            using IStateCapture verified = Verified(Capture(machine));
            verified.WriteTo(Stream.Null);
        }
    })?.Message;

    private ParcelBytes Verify(IStateCapture capture, FieldSample? fields)
    {
        try
        {
            return Restorable(Write(capture) with { Fields = fields });
        }
        catch (Exception fault) when (fault is not (UnrestorableStateException or InvariantViolationException or OutOfMemoryException))
        {
            throw Unrestorable(fault);
        }
    }

    private UnrestorableStateException Unrestorable(Exception cause) =>
        new($"State machine '{_name}' does not restore its own snapshot, so the log is kept: {cause.Message}", cause);

    /// <summary>The bytes from which a new instance gets this state.</summary>
    private ParcelBytes Restorable(Written state)
    {
        if (Obstacle is not null)
        {
            RequireReadsBack(state);
            RequireNoSureLoss(state.Fields, isOnDisk: false);
            return state.Bytes;
        }

        if (RoundTrip.Attempt(() => RequireRestores(state.Bytes, state)) is not { } fault)
        {
            return state.Bytes;
        }

        // A Restore may make up for what plain JSON does, for example by reversing a stack. It must be given plain JSON.
        ParcelBytes? plain = WithoutTrailer(state.Bytes);
        if (plain is null || RoundTrip.Attempt(() => RequireRestores(plain, state)) is not null)
        {
            ExceptionDispatchInfo.Throw(fault);
        }

        return plain;
    }

    private void RequireReadsBack(Written state)
    {
        using CaptureScope scope = Enter();
        string? loss = state.Scope.ReadBackIn(scope);
        Problem ??= scope.Problem;
        if (loss is not null || state.Scope.HasStack)
        {
            throw new InvalidDataException(loss ?? $"Restore may reverse the state's stack, and cannot be tried because {Obstacle}. Capture a list instead.");
        }
    }

    private void RequireRestores(ParcelBytes bytes, Written expected)
    {
        // In chunks, as in a snapshot: Restore must meet the stream that it will meet after a restart.
        var framed = new ParcelBytes();
        using var output = new ParcelOutput(framed);
        ChunkWriteStream.WriteAll(new HashingWriter(output), bytes.Picture().WriteTo);
        using Stream source = framed.Picture().OpenRead();
        using var input = new ChunkReadStream(new HashingReader(source));

        IReplicatedStateMachine restored = _create();
        using CaptureScope scope = Enter();
        try
        {
            restored.Restore(input);
        }
        finally
        {
            Problem ??= scope.Problem;
        }

        using IStateCapture again = restored.Capture();
        if ((expected.DifferenceFrom(Write(again)) ?? (input.AtEnd() ? null : LeftUnread) ?? expected.Fields?.LossIn(FieldSample.Of(restored), _initialFields.Value)) is { } difference)
        {
            throw new InvalidDataException(difference);
        }
    }

    private static ParcelBytes? WithoutTrailer(ParcelBytes bytes)
    {
        using Stream input = bytes.Picture().OpenRead();
        ReadOnlySequence<byte> whole = SegmentedBuffer.ReadAll(input);
        if (RoundTrip.TrailerOf(whole).Form != JsonForm.Values)
        {
            return null;
        }

        var plain = new ParcelBytes();
        foreach (ReadOnlyMemory<byte> segment in whole.Slice(0, whole.Length - JsonTrailer.LengthBytes))
        {
            plain.Append(segment.Span);
        }

        return plain;
    }

    private Written Write(IStateCapture capture)
    {
        using CaptureScope scope = Enter();
        var bytes = new ParcelBytes();
        using var output = new ParcelOutput(bytes);
        capture.WriteTo(output);
        return new Written(bytes, scope, IsFullyDescribed: capture is JsonCapture && !scope.UsesConverters);
    }

    /// <param name="IsFullyDescribed">Whether the fingerprints cover all of it. Its bytes may then differ, as a computed property's do that reads the clock.</param>
    private sealed record Written(ParcelBytes Bytes, CaptureScope Scope, bool IsFullyDescribed)
    {
        public FieldSample? Fields { get; init; }

        public string? DifferenceFrom(Written copy) =>
            Scope.LossIn(copy.Scope)
            ?? ((IsFullyDescribed && copy.IsFullyDescribed) || Bytes.Seal == copy.Bytes.Seal ? null
                : "It captures other bytes after it was restored. Restore must bring back all that Capture writes, and equal states must have equal bytes.");
    }

    private sealed class DelegatingCapture(Action<Stream> write, IStateCapture? owned = null) : IStateCapture
    {
        public void WriteTo(Stream output) => write(output);

        public void Dispose() => owned?.Dispose();
    }
}
