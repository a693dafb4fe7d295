using System.Reflection;
using System.Reflection.Emit;
using System.Text.Json;
using ActorPhysics.Serialization.Stored;

namespace ActorPhysics.Serialization.Graphs;

/// <summary>One field of an <see cref="ObjectGraph{T}"/>.</summary>
internal abstract class MemberGraph<TOwner>
{
    public abstract FieldInfo Field { get; }

    public abstract bool IsImmutable { get; }

    public abstract bool IsScalar { get; }

    public abstract void CopyInPlace(ref TOwner copy, GraphWalk walk);

    /// <param name="isNew">Whether <paramref name="kept"/> is this pass's own object. The first member that differs makes it so.</param>
    public abstract void Keep(ref TOwner working, ref TOwner kept, ref bool isNew, GraphWalk walk);

    public abstract void Read(ref Utf8JsonReader reader, ref TOwner owner, GraphWalk walk);

    public abstract void Write(Utf8JsonWriter writer, ref TOwner kept, GraphWalk walk);
}

internal sealed class MemberGraph<TOwner, TValue>(StoredProperty property, Graph<TValue> values) : MemberGraph<TOwner>
{
    private readonly FieldIn _field = Compile(property.Field!.Field);
    private readonly JsonEncodedText _name = property.EncodedName;

    private delegate ref TValue FieldIn(ref TOwner owner);

    public override FieldInfo Field { get; } = property.Field!.Field;

    public override bool IsImmutable => values.IsImmutable;

    public override bool IsScalar => values is ScalarGraph<TValue>;

    public override void CopyInPlace(ref TOwner copy, GraphWalk walk)
    {
        ref TValue value = ref _field(ref copy);
        value = values.Copy(value, walk);
    }

    public override void Keep(ref TOwner working, ref TOwner kept, ref bool isNew, GraphWalk walk)
    {
        TValue value = _field(ref kept);
        if (!values.Keep(_field(ref working), ref value, walk))
        {
            kept = isNew ? kept : ObjectGraph<TOwner>.Clone(kept);
            isNew = true;
            _field(ref kept) = value;
        }
    }

    public override void Read(ref Utf8JsonReader reader, ref TOwner owner, GraphWalk walk)
    {
        if (walk.MoveToMember(ref reader, _name))
        {
            _field(ref owner) = values.Read(ref reader, walk);
        }
    }

    public override void Write(Utf8JsonWriter writer, ref TOwner kept, GraphWalk walk)
    {
        writer.WritePropertyName(_name);
        values.Write(writer, _field(ref kept), walk);
    }

    /// <summary>An expression tree cannot set a read-only field. The unused first parameter spares each call a shuffle of its arguments.</summary>
    private static FieldIn Compile(FieldInfo field)
    {
        Type[] parameters = [typeof(object), typeof(TOwner).MakeByRefType()];
        var method = new DynamicMethod(field.Name, typeof(TValue).MakeByRefType(), parameters, restrictedSkipVisibility: true);
        ILGenerator code = method.GetILGenerator();
        code.Emit(OpCodes.Ldarg_1);
        if (!typeof(TOwner).IsValueType)
        {
            code.Emit(OpCodes.Ldind_Ref);
        }

        code.Emit(OpCodes.Ldflda, field);
        code.Emit(OpCodes.Ret);
        return method.CreateDelegate<FieldIn>(target: null);
    }
}
