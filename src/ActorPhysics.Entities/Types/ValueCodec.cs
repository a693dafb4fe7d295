using System.Buffers;
using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json;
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

/// <summary>The checked JSON of docs/serialization.md for a type that is known only at run time.</summary>
internal abstract class ValueCodec
{
    private static readonly ConcurrentDictionary<(Type, JsonRole), ValueCodec> Known = new();

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _scratch;

    /// <summary>The member that cannot round-trip, with the remedy; null if there is none.</summary>
    public abstract string? Problem { get; }

    public static ValueCodec Of(Type type, JsonRole role) => Known.GetOrAdd((type, role), static key => (ValueCodec)Activator.CreateInstance(
        typeof(Typed<>).MakeGenericType(key.Item1), BindingFlags.Public | BindingFlags.Instance | BindingFlags.DoNotWrapExceptions, binder: null, [key.Item2], culture: null)!);

    /// <exception cref="EntityException">The value is too large, or would not come back as it is.</exception>
    public abstract ByteString Encode(object? value, int maxBytes = EntityRequests.MaxValueBytes);

    /// <exception cref="EntityException">The bytes are no value of this build's type.</exception>
    public abstract object? Decode(ReadOnlySpan<byte> json);

    public abstract Layout LayoutOf(JsonForm form);

    private sealed class Typed<T> : ValueCodec
    {
        private readonly JsonRole _role;
        private readonly JsonCommandCodec<T> _json;
        private readonly bool _hasComputedMembers;

        public Typed(JsonRole role)
        {
            _role = role;
            _json = role == JsonRole.Request
                ? new JsonCommandCodec<T>(JsonPayload.ForEntities.Strict).ForRequests()
                : new JsonCommandCodec<T>(JsonPayload.ForEntities.Lenient) { AllowsNull = role == JsonRole.Reply };
            if (role == JsonRole.State && Problem is null)
            {
                // Looking for shared objects takes a walk over the state, which only nested classes can need.
                _json.KeepsSharing = LayoutOf(JsonForm.Fields).Reach.SelectMany(each => each.Members.Select(member => member.Value).Concat(each.Items).Concat(each.Subtypes.Select(subtype => subtype.Layout)))
                    .Any(nested => nested is { Info: not null, Shape.HasIdentity: true });
                _hasComputedMembers = ComputedMemberWalk.IsNeededFor(LayoutOf(JsonForm.Plain));
            }
        }

        public override string? Problem => _json.Problem ?? _json.UntypedMember;

        private string Subject => $"The {_role.ToString().ToLowerInvariant()} {TypeShape.NameOf(typeof(T))}";

        public override ByteString Encode(object? value, int maxBytes = EntityRequests.MaxValueBytes)
        {
            ArrayBufferWriter<byte> json = _scratch ?? new();
            _scratch = null;
            json.ResetWrittenCount();
            try
            {
                _json.Encode((T)value!, json);
            }
            catch (Exception fault) when (fault is NotSupportedException or JsonException)
            {
                throw new EntityException(_role == JsonRole.Request ? EntityFailure.InvalidRequest : EntityFailure.NotStorable, $"{Subject} cannot be written: {fault.Message}", fault);
            }

            _scratch = json.WrittenCount <= maxBytes ? json : throw new EntityException(EntityFailure.TooLarge, $"{Subject} has {json.WrittenCount} bytes of JSON, and the limit is {maxBytes}.");
            return ByteString.CopyFrom(_hasComputedMembers ? new ComputedMemberWalk(new(json.WrittenMemory)).Run(LayoutOf(JsonTrailer.Of(json.WrittenSpan).Form)).ToArray() : json.WrittenSpan);
        }

        public override object? Decode(ReadOnlySpan<byte> json) => _json.TryDecode(json, out T? value, out string? refusal)
            ? value
            : throw new EntityException(_role == JsonRole.Request ? EntityFailure.UnknownRequest : EntityFailure.IncompatibleState, $"{Subject} cannot be read by this build. {refusal}");

        public override Layout LayoutOf(JsonForm form) => _json.LayoutOf(form);
    }
}
