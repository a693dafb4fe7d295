using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text.Json;
using ActorPhysics.Serialization.Inspection;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Json.Members;
using ActorPhysics.Serialization.Upgrade;

namespace ActorPhysics.Serialization.Snapshots;

/// <summary>A state as JSON.</summary>
public sealed class JsonState
{
    private readonly Func<WrittenJson> _write;
    private readonly Func<WrittenJson, CaptureScope, string?> _readBack;

    private JsonState(Func<WrittenJson> write, Func<WrittenJson, CaptureScope, string?> readBack)
    {
        _write = write;
        _readBack = readBack;
    }

    public static void RequireOrdered<T>() => Format<T>.Of(context: null).RequireOrdered();

    /// <returns>Null where states are not checked. The JSON is then in <paramref name="plain"/>.</returns>
    public static JsonState? Of<T>(T state, bool isMutable, out byte[] plain)
    {
        plain = [];
        CaptureScope? scope = CaptureScope.Current;
        Format<T> format = FormatOf<T>(scope);
        if (RoundTrip.Attempt(format.RequireOrdered) is { } unsupported)
        {
            scope?.Problem ??= unsupported.Message;
            throw new NotSupportedException(unsupported.Message, unsupported);
        }

        if (!RoundTrip.IsAvailable(format.Options))
        {
            plain = JsonSerializer.SerializeToUtf8Bytes(state, format.Options);
            return null;
        }

        _ = scope?.Captured?.TryAdd(format.Contract.LayoutOf(typeof(T), JsonForm.Plain), true);

        // Written later, it would hold the changes of later commands.
        isMutable = isMutable || (scope?.Machine is { } machine && MachineLayout.CommandsChange(machine, state));
        ValueRole role = isMutable ? ValueRole.MutableState : ValueRole.ImmutableState;
        WrittenJson? now = isMutable ? Write(format, state, role, scope) : null;
        return new JsonState(
            () => now ?? Write(format, state, role, scope ?? CaptureScope.Current), (written, reader) => LossIn(format, written, role, reader));
    }

    public static T? Read<T>(Stream snapshot)
    {
        CaptureScope? scope = CaptureScope.Current;
        Format<T> format = FormatOf<T>(scope);
        if (!RoundTrip.IsAvailable(format.Options))
        {
            return JsonSerializer.Deserialize<T>(snapshot, format.Options);
        }

        scope?.Problem ??= format.Findings.Problem;
        ReadOnlySequence<byte> bytes = SegmentedBuffer.ReadAll(snapshot);
        bytes = bytes.FirstSpan.StartsWith("\uFEFF"u8) ? bytes.Slice(3) : bytes;
        ComparerHints hints = scope?.Hints ?? new ComparerHints();
        Layout layout = format.LayoutOf(bytes);
        bool isPlain = layout.Form == JsonForm.Plain;
        IReadOnlyList<UnreadMember> unread = [];
        ReadOnlySequence<byte> stored = bytes;
        if ((scope?.Unread is not null || layout.HasDeclarations) && layout.HasMembers)
        {
            var walk = new ReadingWalk(stored = Contiguous(bytes)) { ForgivesEmpty = true };
            (bytes, unread) = (walk.Run(layout), walk.Unread);
        }

        // A part that another shard handed over is in the log, and the log replays as it did.
        if (isPlain && format.Findings.HasWrittenOnlyMember && scope is not { IsPart: true } && format.Contract.TryRecover(bytes, hints, out T? recovered))
        {
            scope?.Warning ??= $"is plain JSON: the properties of {TypeShape.NameOf(typeof(T))} without a public setter were recovered, but it holds no other private state";
            scope?.Unread?.Add(stored, layout, []);
            return recovered;
        }

        T? state;
        bool inferredComparer;
        try
        {
            state = format.Contract.Read<T>(bytes, hints, out inferredComparer);
        }
        catch (JsonException fault)
        {
            throw new JsonException($"{fault.Message} {UnreadMembers.RemedyFor(unread, layout)}".TrimEnd(), fault);
        }

        scope?.Unread?.Add(stored, layout, unread);
        if (isPlain && format.Findings.LostByPlainForm is { } member)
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
        WrittenJson written = _write();
        CaptureScope.Current?.Fingerprints.Add(written.Fingerprint);
        CaptureScope.Current?.ReadBacks.Add(scope => _readBack(written, scope));
        foreach (ReadOnlyMemory<byte> segment in written.Bytes)
        {
            output.Write(segment.Span);
        }
    }

    /// <summary>The document, for a reader that does not store it.</summary>
    public ReadOnlySequence<byte> Bytes() => _write().Bytes;

    private static string? LossIn<T>(Format<T> format, WrittenJson written, ValueRole role, CaptureScope scope)
    {
        scope.Problem ??= format.Findings.Problem;
        var rules = new JsonRules(role) { Hints = scope.Hints };
        if (written.Loss is not null)
        {
            return written.Loss;
        }

        Layout layout = format.LayoutOf(written.Bytes);
        ReadOnlySequence<byte> bytes = layout.HasDeclarations ? new ReadingWalk(Contiguous(written.Bytes)).Run(layout) : written.Bytes;
        return written.Fingerprint.LossesIn(new Fingerprint(format.Contract, format.Contract.Read<T>(bytes, scope.Hints, out _), typeof(T), rules)).FirstOrDefault();
    }

    private static WrittenJson Write<T>(Format<T> format, T state, ValueRole role, CaptureScope? scope)
    {
        WrittenJson written = format.Contract.Write(state, new JsonRules(role)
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

        return written with { Bytes = FormerNameWalk.Apply(written.Bytes, format.LayoutOf(written.Bytes)) };
    }

    /// <summary>A walk looks values up by their offsets, which is slow in many segments.</summary>
    private static ReadOnlySequence<byte> Contiguous(ReadOnlySequence<byte> bytes) => bytes.Length <= Array.MaxLength ? new(bytes.ToArray()) : bytes;

    /// <summary>The format of a state for the machine that is being captured or restored.</summary>
    private static Format<T> FormatOf<T>(CaptureScope? scope)
    {
        Format<T> format = Format<T>.Of(JsonContextScope.Current);
        scope?.Problem ??= format.ContextProblem;

        // With reflection, a group that has data keeps running.
        return format.ContextProblem is null || ContextResolver.HasReflection ? format : throw new NotSupportedException(format.ContextProblem);
    }

    private sealed class Format<T>(ContextResolver? context)
    {
        private static readonly Format<T> Reflecting = new(null);
        private static readonly ConditionalWeakTable<ContextResolver, Format<T>> ByContext = [];

        private bool _isOrdered;

        public string? ContextProblem { get; } = context?.ProblemOf(typeof(T));
        public JsonSerializerOptions Options { get; } = context?.Lenient ?? PayloadOptions.Lenient;
        public JsonContract Contract => JsonContract.Of(Options);

        // A state may be read into a dictionary although it cannot be captured from one.
        public Findings Findings => field ??= new(Contract.ProblemOf(typeof(T), allowsHashOrder: true), Contract.HasWrittenOnlyMember(typeof(T)), Contract.LostByPlainForm(typeof(T)));

        public static Format<T> Of(ContextResolver? context) => context is null ? Reflecting : ByContext.GetValue(context, static each => new(each));

        public Layout LayoutOf(ReadOnlySequence<byte> document) => Contract.LayoutOf(typeof(T), RoundTrip.TrailerOf(document).Form);

        public void RequireOrdered()
        {
            if (!_isOrdered)
            {
                PayloadOptions.RequireOrdered(typeof(T), Options);
                _isOrdered = true;
            }
        }
    }

    private sealed record Findings(string? Problem, bool HasWrittenOnlyMember, string? LostByPlainForm);
}
