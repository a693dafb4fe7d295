namespace ActorPhysics.Entities;

/// <summary>
/// Lets entities store and send a library's types through that library's own JSON options. Put it in the assembly that declares your requests and
/// states, so that nodes, front ends and tests all see it. See docs/reference/serialization.md.
/// </summary>
/// <param name="holder">The class that has the options.</param>
/// <param name="member">The name of its static property or field of type <c>JsonSerializerOptions</c>.</param>
/// <param name="types">These types and their subclasses are written and read by the options, with all that they hold.</param>
[AttributeUsage(AttributeTargets.Assembly, AllowMultiple = true)]
public sealed class StoredWithOptionsAttribute(Type holder, string member, params Type[] types) : Attribute
{
    public Type Holder { get; } = holder;

    public string Member { get; } = member;

    public IReadOnlyList<Type> Types { get; } = types;
}
