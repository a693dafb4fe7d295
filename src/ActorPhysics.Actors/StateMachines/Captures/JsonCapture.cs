using System.Buffers;
using System.Text.Json;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Machines.Json;

namespace ActorPhysics.Actors.StateMachines.Captures;

/// <summary>A state as JSON.</summary>
internal sealed class JsonCapture(Func<WrittenJson> write, Func<WrittenJson, CaptureScope, string?> readBack) : IStateCapture
{
    private static JsonContract Contract => JsonContract.Of(JsonPayload.Lenient);

    public static IStateCapture Of<T>(T state, ValueRole role)
    {
        CaptureScope? scope = CaptureScope.Current;
        if (RoundTrip.Attempt(JsonPayload.RequireOrdered<T>) is { } unsupported)
        {
            scope?.Problem ??= unsupported.Message;
            throw new NotSupportedException(unsupported.Message, unsupported);
        }

        if (!RoundTrip.IsAvailable)
        {
            return StateCapture.OfBytes(JsonSerializer.SerializeToUtf8Bytes(state, JsonPayload.Lenient));
        }

        WrittenJson? now = role == ValueRole.MutableState ? Write(state, role, scope) : null;
        return new JsonCapture(() => now ?? Write(state, role, scope ?? CaptureScope.Current), (written, reader) => LossIn<T>(written, role, reader));
    }

    public static T? Read<T>(Stream snapshot)
    {
        if (!RoundTrip.IsAvailable)
        {
            return JsonSerializer.Deserialize<T>(snapshot, JsonPayload.Lenient);
        }

        CaptureScope? scope = CaptureScope.Current;
        scope?.Problem ??= Findings<T>.Problem;
        ReadOnlySequence<byte> bytes = SegmentedBuffer.ReadAll(snapshot);
        bytes = bytes.FirstSpan.StartsWith("\uFEFF"u8) ? bytes.Slice(3) : bytes;
        ComparerHints hints = scope?.Hints ?? new ComparerHints();
        bool isPlain = RoundTrip.TrailerOf(bytes).Form == JsonForm.Plain;

        // A part that another shard handed over is in the log, and the log replays as it did.
        if (isPlain && Findings<T>.HasWrittenOnlyMember && scope is not { IsPart: true } && Contract.TryRecover(bytes, hints, out T? recovered))
        {
            scope?.Warning ??= $"is plain JSON: the properties of {TypeShape.NameOf(typeof(T))} without a public setter were recovered, but it holds no other private state";
            return recovered;
        }

        T? state = Contract.Read<T>(bytes, hints, out bool inferredComparer);
        if (isPlain && Findings<T>.LostByPlainForm is { } member)
        {
            scope?.Warning ??= $"is plain JSON, which does not restore {member}; if release 0.1.0 wrote it, check that member's value";
        }

        if (inferredComparer)
        {
            scope?.Warning ??= $"does not name the comparers of {TypeShape.NameOf(typeof(T))}; they were taken from the initial state and the order of the keys";
        }

        return state;
    }

    public void WriteTo(Stream output)
    {
        WrittenJson written = write();
        CaptureScope.Current?.Fingerprints.Add(written.Fingerprint);
        CaptureScope.Current?.ReadBacks.Add(scope => readBack(written, scope));
        foreach (ReadOnlyMemory<byte> segment in written.Bytes)
        {
            output.Write(segment.Span);
        }
    }

    public void Dispose()
    {
    }

    private static string? LossIn<T>(WrittenJson written, ValueRole role, CaptureScope scope)
    {
        scope.Problem ??= Findings<T>.Problem;
        var rules = new JsonRules(role) { Hints = scope.Hints };
        return written.Loss
            ?? written.Fingerprint.LossesIn(new Fingerprint(Contract, Contract.Read<T>(written.Bytes, scope.Hints, out _), typeof(T), rules)).FirstOrDefault();
    }

    private static WrittenJson Write<T>(T state, ValueRole role, CaptureScope? scope)
    {
        WrittenJson written = Contract.Write(state, new JsonRules(role)
        {
            Hints = scope?.Hints ?? new ComparerHints(),
            Collected = scope is { CollectsHints: true } ? scope.Hints : null,
            IsPart = scope is { IsPart: true },
            IsCheckedLater = scope is { IsPart: false },
        });
        if (written.Loss is not null && (scope is null || written.Bytes.IsEmpty))
        {
            scope?.Problem ??= written.Loss;
            throw written.Refusal();
        }

        return written;
    }

    private static class Findings<T>
    {
        // A state may be read into a dictionary although it cannot be captured from one.
        public static string? Problem { get; } = Contract.ProblemOf(typeof(T), allowsHashOrder: true);
        public static bool HasWrittenOnlyMember { get; } = Contract.HasWrittenOnlyMember(typeof(T));
        public static string? LostByPlainForm { get; } = Contract.LostByPlainForm(typeof(T));
    }
}
