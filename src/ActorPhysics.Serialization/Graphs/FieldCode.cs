using System.Reflection;
using System.Reflection.Emit;

namespace ActorPhysics.Serialization.Graphs;

/// <summary>Compiles what a call does to every object of a state into one method for each class.</summary>
internal static class FieldCode
{
    /// <summary>The result copies the fields of its first argument to its second.</summary>
    public static Action<T, T> Copier<T>(IEnumerable<FieldInfo> fields)
    {
        DynamicMethod method = Declare<T>("Copy", typeof(void));
        ILGenerator code = method.GetILGenerator();
        foreach (FieldInfo field in fields)
        {
            code.Emit(OpCodes.Ldarg_2);
            code.Emit(OpCodes.Ldarg_1);
            code.Emit(OpCodes.Ldfld, field);
            code.Emit(OpCodes.Stfld, field);
        }

        code.Emit(OpCodes.Ret);
        return method.CreateDelegate<Action<T, T>>(target: null);
    }

    /// <param name="scalars">Fields whose types have a <see cref="ScalarGraph{T}"/>.</param>
    public static Func<T, T, bool> Comparer<T>(IEnumerable<FieldInfo> scalars)
    {
        DynamicMethod method = Declare<T>("Compare", typeof(bool));
        ILGenerator code = method.GetILGenerator();
        code.Emit(OpCodes.Ldc_I4_1);
        foreach (FieldInfo field in scalars)
        {
            code.Emit(OpCodes.Ldarg_1);
            code.Emit(OpCodes.Ldfld, field);
            code.Emit(OpCodes.Ldarg_2);
            code.Emit(OpCodes.Ldfld, field);
            code.Emit(OpCodes.Call, typeof(ScalarGraph<>).MakeGenericType(field.FieldType).GetMethod(nameof(ScalarGraph<>.AreSame))!);
            code.Emit(OpCodes.And);
        }

        code.Emit(OpCodes.Ret);
        return method.CreateDelegate<Func<T, T, bool>>(target: null);
    }

    /// <summary>The unused first parameter spares each call a shuffle of its arguments.</summary>
    private static DynamicMethod Declare<T>(string verb, Type result) =>
        new(verb + typeof(T).Name, result, [typeof(object), typeof(T), typeof(T)], restrictedSkipVisibility: true);
}
