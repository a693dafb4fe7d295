using System.Buffers;
using ActorPhysics.Serialization.Graphs;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Json.Members;
using Google.Protobuf;

namespace ActorPhysics.Serialization.Stored;

public enum JsonRole
{
    /// <summary>Unknown members are refused, and optional ones that are not set are left out.</summary>
    Request,
    Reply,
    State,
}

public enum CodecFailure
{
    TooLarge,
    NotWritable,
    NotReadable,
}

/// <summary>Ends the writing of a value, where leaving a member out is no remedy.</summary>
internal sealed class CodecException(CodecFailure failure, string message) : Exception(message)
{
    public CodecFailure Failure => failure;
}

/// <summary>Turns a state, message or reply into its stored form, and back. Thread-safe. See docs/design/stored-form.md.</summary>
public abstract class StoredCodec
{
    public const int MaxValueBytes = 256 * 1024;

    private readonly Lazy<StateGraph?> _graph;
    private readonly Lazy<string?> _problem;

    protected StoredCodec(Type type, JsonRole role)
    {
        _graph = new(() => StateGraph.For(this));
        _problem = new(() => FindMemberProblem() ?? FindStepProblem(), LazyThreadSafetyMode.PublicationOnly);
        Type = type;
        Role = role;
        Types = role == JsonRole.Request ? StoredTypes.Strict : StoredTypes.Lenient;
        PayloadOptions.RequireOrdered(type, Types.Options);
        Layout = Types.Contract.LayoutOf(type, JsonForm.Fields);
    }

    public Type Type { get; }
    public JsonRole Role { get; }
    internal StoredTypes Types { get; }
    internal Layout Layout { get; }
    internal StoredType Root => field ??= Types.Of(Type);

    /// <summary>Of a state; null unless it is only data.</summary>
    public StateGraph? Graph => _graph.Value;

    /// <summary>The last migration step of each type in it that has any, in ascending order.</summary>
    public int[] LatestSteps =>
        field ??= [.. Layout.Reach.Select(each => MigrationSteps.Of(each.Shape.Type).Latest).Where(latest => latest > 0).Order()];

    /// <summary>The member that cannot round-trip, with the remedy; null if there is none.</summary>
    /// <exception cref="NotSupportedException">A migration step is declared wrongly.</exception>
    public string? Problem => _problem.Value;

    /// <summary>What messages call the value.</summary>
    protected virtual string Noun => Role.ToString().ToLowerInvariant();

    private string Subject => $"The {Noun} {TypeShape.NameOf(Type)}";

    /// <summary>The exception that all methods throw for a value or document that they refuse.</summary>
    public abstract Exception Fail(CodecFailure failure, string message, Exception? cause = null);

    /// <exception cref="Exception">The value is too large, or would not come back as it is.</exception>
    public ByteString Encode(object? value, int maxBytes = MaxValueBytes) => Finish(Write(value), maxBytes);

    /// <summary>As <see cref="Encode"/>, in the escaped spelling of <see cref="JsonEscapes"/>. The limit still counts the compact one.</summary>
    public ByteString EncodeEscaped(object? value) => FinishEscaped(Write(value), MaxValueBytes);

    /// <summary>Equal requests have equal bytes, in every process.</summary>
    public ByteString EncodeCanonically(object request) => WithoutDefaults(Write(request, isCanonical: true).Json);

    /// <summary>Writes a value to compare it. Only <see cref="Finish"/> makes it fit to be stored.</summary>
    /// <exception cref="Exception">The value cannot be written.</exception>
    public StoredDocument Write(object? value, int stringOrder = 0, bool isCanonical = false)
    {
        try
        {
            return new StoredDocument(this, value, stringOrder, isCanonical);
        }
        catch (Exception fault) when (fault is NotSupportedException or CodecException)
        {
            throw NotWritable(fault);
        }
    }

    /// <inheritdoc cref="Encode"/>
    public ByteString Finish(StoredDocument document, int maxBytes) => JsonEscapes.Compact(FinishEscaped(document, maxBytes));

    /// <inheritdoc cref="EncodeEscaped"/>
    internal ByteString FinishEscaped(StoredDocument document, int maxBytes)
    {
        try
        {
            ByteString json = WithoutDefaults(document.Verify());
            int bytes = json.Length <= maxBytes ? json.Length : JsonEscapes.SizeOf(json);
            return bytes <= maxBytes
                ? json
                : throw Fail(CodecFailure.TooLarge, $"{Subject} has {bytes} bytes of JSON, and the limit is {maxBytes}.");
        }
        catch (Exception fault) when (fault is NotSupportedException or CodecException)
        {
            throw NotWritable(fault);
        }
    }

    /// <exception cref="Exception">The bytes are no value of this build's type.</exception>
    public object? Decode(ReadOnlySpan<byte> json) => Decode(json, out _, isByHand: false);

    /// <param name="unknown">The first stored member that this build does not know.</param>
    public object? Decode(ReadOnlySpan<byte> json, out UnknownMember? unknown)
    {
        object? value = Decode(json, out ReadContext context, isByHand: false);
        unknown = context.Unknown.FirstOrDefault();
        return value;
    }

    /// <inheritdoc cref="Decode(ReadOnlySpan{byte})"/>
    /// <remarks>
    /// A repair turns <paramref name="checksRenames"/> off, because its unknown members are more likely misspelt.
    /// </remarks>
    internal object? Decode(ReadOnlySpan<byte> json, out ReadContext context, bool isByHand, bool checksRenames = true)
    {
        context = new ReadContext(Role, JsonTrailer.Of(json)) { OwnMembersEnd = OwnMembersMark.Find(json), IsByHand = isByHand };
        try
        {
            bool hasNotes = Role == JsonRole.Request && DefaultsNote.MayBeIn(json);
            object? value = Root.Read(hasNotes ? new DefaultsWalk(new(json.ToArray())).Run(Layout).ToArray() : json, context);
            if (checksRenames)
            {
                RequireNoRename(context);
            }

            return value is not null || Role == JsonRole.Reply ? value : throw new MismatchException("It is null.");
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            string member = fault is MismatchException || context.Depth == 0 ? "" : $"The member '{context.Path}' has a wrong value. ";
            throw Fail(CodecFailure.NotReadable, $"{Subject} cannot be read by this build. {member}{fault.Message}", fault);
        }
    }

    private static void RequireNoRename(ReadContext context)
    {
        if (context is { Unknown: [var lost, ..], Missing: { } absent })
        {
            throw new MismatchException(
                $"It has '{lost.Path}', which this build does not read, and lacks '{absent}'. Put [FormerName(\"{lost.Name}\")] on the member "
                + $"if it was renamed, or [RemovedMember(\"{lost.Name}\")] on {lost.Owner} to drop it.");
        }
    }

    private string? FindMemberProblem()
    {
        return ProblemOf(Type) is { } problem
            ? $"{problem} {LibraryOptions.RemedyFor(Layout, each => ProblemOf(each) is not null)}"
            : null;

        string? ProblemOf(Type type) => Types.Contract.ProblemOf(type) ?? Types.Contract.UntypedMemberOf(type);
    }

    private string? FindStepProblem() => Layout.Reach
        .Where(each => MigrationSteps.Of(each.Shape.Type).Latest > 0 && Types.Of(each.Shape.Type) is not StoredObject)
        .Select(each => $"{each.Name} is not stored member by member, so its migration steps would never run. Put them on the type that holds it.")
        .FirstOrDefault();

    /// <summary>An older build then takes a request whose new members are not set.</summary>
    private ByteString WithoutDefaults(ByteString json) =>
        Role == JsonRole.Request && Layout.HasOmissions ? ByteString.CopyFrom(new RequestWalk(new(json.Memory)).Run(Layout).ToArray()) : json;

    private Exception NotWritable(Exception fault) => fault is CodecException refusal
        ? Fail(refusal.Failure, refusal.Message)
        : Fail(CodecFailure.NotWritable, $"{Subject} cannot be written: {fault.Message}", fault);
}
