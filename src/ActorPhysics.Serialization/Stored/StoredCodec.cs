using System.Buffers;
using System.Collections.Concurrent;
using ActorPhysics.Entities.Graphs;
using ActorPhysics.Entities.Storage;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Machines.Json;
using ActorPhysics.Wire.Machines.Json.Members;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

internal enum JsonRole
{
    /// <summary>Unknown members are refused, and optional ones that are not set are left out.</summary>
    Request,
    Reply,
    State,
}

/// <summary>Turns a state, message or reply into its stored form, and back. Thread-safe. See docs/design/stored-form.md.</summary>
internal sealed class ValueCodec
{
    private static readonly ConcurrentDictionary<(Type, JsonRole), ValueCodec> Known = new();

    private readonly Lazy<StateGraph?> _graph;

    private ValueCodec(Type type, JsonRole role)
    {
        _graph = new(() => StateGraph.For(this));
        Type = type;
        Role = role;
        Types = role == JsonRole.Request ? StoredTypes.Strict : StoredTypes.Lenient;
        JsonPayload.RequireOrdered(type, Types.Options);
        Layout = Types.Contract.LayoutOf(type, JsonForm.Fields);
    }

    public Type Type { get; }
    public JsonRole Role { get; }
    public StoredTypes Types { get; }
    public Layout Layout { get; }
    public StoredType Root => field ??= Types.Of(Type);

    /// <summary>Of a state; null unless it is only data.</summary>
    public StateGraph? Graph => _graph.Value;

    /// <summary>The member that cannot round-trip, with the remedy; null if there is none.</summary>
    /// <exception cref="NotSupportedException">A migration step is declared wrongly.</exception>
    public string? Problem => Types.Contract.ProblemOf(Type) ?? Types.Contract.UntypedMemberOf(Type) ?? Layout.Reach
        .Where(each => MigrationSteps.Of(each.Shape.Type).Latest > 0 && Types.Of(each.Shape.Type) is not StoredObject)
        .Select(each => $"{each.Name} is not stored member by member, so its migration steps would never run. Put them on the type that holds it.")
        .FirstOrDefault();

    private string Subject => $"The {Role.ToString().ToLowerInvariant()} {TypeShape.NameOf(Type)}";

    /// <exception cref="NotSupportedException">The type cannot be JSON.</exception>
    public static ValueCodec Of(Type type, JsonRole role) => Known.GetOrAdd((type, role), static key => new ValueCodec(key.Item1, key.Item2));

    /// <exception cref="EntityException">The value is too large, or would not come back as it is.</exception>
    public ByteString Encode(object? value, int maxBytes = EntityRequests.MaxValueBytes) => Finish(Write(value), maxBytes);

    /// <summary>Equal requests have equal bytes, in every process.</summary>
    public ByteString EncodeCanonically(object request) => WithoutDefaults(Write(request, isCanonical: true).Json);

    /// <summary>Writes a value to compare it. Only <see cref="Finish"/> makes it fit to be stored.</summary>
    /// <exception cref="EntityException">The value cannot be written.</exception>
    public StoredDocument Write(object? value, int stringOrder = 0, bool isCanonical = false)
    {
        try
        {
            return new StoredDocument(this, value, stringOrder, isCanonical);
        }
        catch (NotSupportedException fault)
        {
            throw NotWritable(fault);
        }
    }

    /// <inheritdoc cref="Encode"/>
    public ByteString Finish(StoredDocument document, int maxBytes)
    {
        try
        {
            ByteString json = WithoutDefaults(document.Verify());
            return json.Length <= maxBytes
                ? json
                : throw new EntityException(EntityFailure.TooLarge, $"{Subject} has {json.Length} bytes of JSON, and the limit is {maxBytes}.");
        }
        catch (NotSupportedException fault)
        {
            throw NotWritable(fault);
        }
    }

    /// <exception cref="EntityException">The bytes are no value of this build's type.</exception>
    public object? Decode(ReadOnlySpan<byte> json) => Decode(json, out _);

    /// <inheritdoc cref="Decode(ReadOnlySpan{byte})"/>
    public object? Decode(ReadOnlySpan<byte> json, out ReadContext context, bool isByHand = false)
    {
        context = new ReadContext(Role, JsonTrailer.Of(json)) { OwnMembersEnd = OwnMembersMark.Find(json), IsByHand = isByHand };
        try
        {
            bool hasNotes = Role == JsonRole.Request && DefaultsNote.MayBeIn(json);
            object? value = Root.Read(hasNotes ? new DefaultsWalk(new(json.ToArray())).Run(Layout).ToArray() : json, context);
            RequireNoRename(context);
            return value is not null || Role == JsonRole.Reply ? value : throw new MismatchException("It is null.");
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            string member = fault is MismatchException || context.Depth == 0 ? "" : $"The member '{context.Path}' has a wrong value. ";
            EntityFailure failure = Role == JsonRole.Request ? EntityFailure.UnknownRequest : EntityFailure.IncompatibleState;
            throw new EntityException(failure, $"{Subject} cannot be read by this build. {member}{fault.Message}", fault);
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

    /// <summary>An older build then takes a request whose new members are not set.</summary>
    private ByteString WithoutDefaults(ByteString json) =>
        Role == JsonRole.Request && Layout.HasOmissions ? ByteString.CopyFrom(new RequestWalk(new(json.Memory)).Run(Layout).ToArray()) : json;

    private EntityException NotWritable(Exception fault) => new(
        Role == JsonRole.Request ? EntityFailure.InvalidRequest : EntityFailure.NotStorable, $"{Subject} cannot be written: {fault.Message}", fault);
}
