using System.Reflection;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines.Entities;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Machines.Json;
using ActorPhysics.Wire.Machines.Json.Members;

namespace ActorPhysics.Entities.Types;

/// <summary>A member of a state with <see cref="IndexedAttribute"/>.</summary>
internal sealed class StateIndex
{
    private readonly Member _member;
    private readonly Type _value;
    private readonly bool _isCollection;

    private StateIndex(Member member)
    {
        _isCollection = member.Value?.Items.Length == 1;
        _member = member;
        _value = _isCollection ? member.Value!.Items[0].Shape.Type : Nullable.GetUnderlyingType(member.Type) ?? member.Type;

        // Equal decimals and times can have different JSON.
        if (Type.GetTypeCode(_value) is not (TypeCode.String or >= TypeCode.Boolean and <= TypeCode.UInt64) && _value != typeof(Guid) && _value != typeof(DateOnly))
        {
            throw new NotSupportedException($"{Name} cannot be indexed. Use a string, whole number, bool, enum, Guid or DateOnly, or a collection of them.");
        }
    }

    public string Name => _member.Declaration!.Name;

    public string StoredName => _member.WrittenName;

    /// <exception cref="NotSupportedException">A member cannot be indexed.</exception>
    public static StateIndex[] Of(Type state, ValueCodec codec) =>
    [
        .. state.GetMembers(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic).Where(each => each.IsDefined(typeof(IndexedAttribute)))
            .Select(declared => Array.Find(codec.LayoutOf(JsonForm.Fields).Members, each => each.IsRead && each.Declaration?.Name == declared.Name) is { } member
                ? new StateIndex(member)
                : throw new NotSupportedException($"{declared.Name} cannot be indexed, because it is computed or not stored.")),
    ];

    /// <exception cref="ArgumentException">The value is of another type than the member.</exception>
    public byte[] Encode(object value)
    {
        value = value is int number && _value == typeof(long) ? (long)number : value;
        return value.GetType() == _value
            ? IndexRows.ValueOf(_isCollection ? JsonSerializer.SerializeToUtf8Bytes(value, _value, JsonPayload.ForEntities.Lenient) : _member.Serialize(value))
            : throw new ArgumentException($"{Name} holds {_value.Name}, not {value.GetType().Name}.", nameof(value));
    }
}
