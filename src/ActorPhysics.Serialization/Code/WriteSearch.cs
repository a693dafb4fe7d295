using System.Reflection;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Code;

/// <summary>
/// Proves that a handler neither changes the objects that it is given, nor leaves one where other code finds it. Code
/// that it does not know fails the proof. See docs/design/call-path.md.
/// </summary>
internal sealed class WriteSearch
{
    private const int MaxMembers = 1000;
    private const string RecordClone = "<Clone>$";

    private static readonly OpCode[] RawWrites = [OpCodes.Calli, OpCodes.Cpblk, OpCodes.Initblk, OpCodes.Ldelema];

    private readonly HashSet<MemberInfo> _seen = [];
    private readonly Queue<MethodBase> _pending = [];
    private readonly Type _owner;
    private readonly Type[] _given;
    private readonly Func<MethodBase, bool> _isHarmless;

    private WriteSearch(Type owner, Type[] given, Func<MethodBase, bool> isHarmless)
    {
        _owner = owner;
        _given = given;
        _isHarmless = isHarmless;
    }

    /// <param name="owner">The class whose method it is.</param>
    /// <param name="given">The exact types of all objects in the state and the request, apart from collections.</param>
    /// <param name="isHarmless">Selects methods that need no search.</param>
    public static bool OnlyReads(Type owner, MethodInfo handler, Type[] given, Func<MethodBase, bool> isHarmless)
    {
        bool onlyReads = false;
        _ = RoundTrip.Attempt(() => onlyReads = new WriteSearch(owner, given, isHarmless).Search(handler));

        // Hot reload could change the code after its search.
        return onlyReads && !MetadataUpdater.IsSupported;
    }

    /// <summary>The compiler keeps there the delegates that capture nothing.</summary>
    private static bool IsDelegateCache(FieldInfo field) => field.DeclaringType!.Name.StartsWith('<')
        && (field.FieldType == field.DeclaringType || field.FieldType.IsAssignableTo(typeof(Delegate)));

    private bool Search(MethodInfo handler)
    {
        Follow(handler);
        Array.ForEach([_owner, .. _given], Hold);
        while (_seen.Count <= MaxMembers && _pending.TryDequeue(out MethodBase? method))
        {
            if (method.GetMethodBody() is null || !MethodCode.InstructionsOf(method).All(Admit))
            {
                return false;
            }
        }

        return _seen.Count <= MaxMembers;
    }

    private bool Admit(Instruction instruction)
    {
        OpCode code = instruction.Code;
        if (RawWrites.Contains(code) || code.Name!.StartsWith("stelem", StringComparison.Ordinal))
        {
            return false;
        }

        if (instruction.Member is not { } member || (member is MethodBase known && _isHarmless(known)))
        {
            return true;
        }

        // Every value of an application's type comes from an instruction that names that type.
        Hold(member as Type ?? member.DeclaringType!);
        Array.ForEach(member is MethodInfo { IsGenericMethod: true } call ? call.GetGenericArguments() : [], Hold);
        return member switch
        {
            FieldInfo field => Admits(code, field),
            MethodBase method when TypeShape.IsBaseLibrary(method.DeclaringType!) => ReadingCalls.Include(method),
            MethodBase method => Follow(method),
            _ => true,
        };
    }

    private bool Admits(OpCode code, FieldInfo field)
    {
        Hold(field.FieldType);
        bool isRead = code == OpCodes.Ldfld || code == OpCodes.Ldsfld;

        // Other code shares these fields, and whatever they refer to.
        if (field.IsStatic || _owner.IsAssignableTo(field.DeclaringType))
        {
            return IsDelegateCache(field) || (isRead && ReadingCalls.IsScalar(field.FieldType));
        }

        // The address of a field counts as a write.
        return isRead || !Array.Exists(_given, type => type.IsAssignableTo(field.DeclaringType));
    }

    /// <summary>An abstract method runs as an override, and <see cref="Hold"/> follows all of those.</summary>
    private bool Follow(MethodBase method)
    {
        if (!method.IsAbstract && _seen.Add(method))
        {
            _pending.Enqueue(method);
        }

        return method is not ({ Name: RecordClone } or { IsAbstract: true, IsStatic: true });
    }

    /// <summary>.NET may call the virtual methods of a value, and the serializer its getters.</summary>
    private void Hold(Type held)
    {
        foreach (Type type in ReachedCode.OwnTypesIn(held).Where(_seen.Add))
        {
            Array.ForEach(type.GetInterfaces(), Hold);
            foreach (MethodBase method in ReachedCode.MethodsOf(type))
            {
                bool isGetter = method is { IsPublic: true, IsStatic: false, Name: ['g', 'e', 't', '_', ..] };
                if ((method.IsVirtual || isGetter) && method.Name != RecordClone && !_isHarmless(method))
                {
                    Follow(method);
                }
            }
        }
    }
}
