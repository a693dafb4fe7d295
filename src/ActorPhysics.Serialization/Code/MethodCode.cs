using System.Reflection;
using System.Reflection.Emit;
using System.Text.Json;
using ActorPhysics.Wire.Machines.Json;

namespace ActorPhysics.Actors.StateMachines.Captures;

/// <summary>Reads the IL of a user's methods. What it finds selects checks and warnings, never what is stored or applied.</summary>
internal static class MethodCode
{
    private static readonly Dictionary<short, OpCode> ByValue =
        typeof(OpCodes).GetFields().Select(each => each.GetValue(null)).OfType<OpCode>().ToDictionary(code => code.Value);

    /// <summary>The instructions that name a field, a method or a type.</summary>
    public static IEnumerable<(OpCode Code, MemberInfo Member)> Of(MethodBase method) =>
        InstructionsOf(method).Where(each => each.Member is not null).Select(each => (each.Code, each.Member!));

    public static IEnumerable<Instruction> InstructionsOf(MethodBase method)
    {
        byte[] body = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        int end = 0;
        while (end < body.Length)
        {
            int offset = end;
            OpCode code = ByValue[body[offset] == 0xFE ? unchecked((short)(0xFE00 | body[offset + 1])) : body[offset]];
            int at = offset + code.Size;
            int next = end = at + code.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(body, at)),
                _ => 4,
            };
            var instruction = new Instruction(offset, code, Targets: []);
            yield return code.OperandType switch
            {
                OperandType.InlineField or OperandType.InlineMethod or OperandType.InlineType => instruction with
                {
                    Member = method.Module.ResolveMember(
                        BitConverter.ToInt32(body, at), method.DeclaringType?.GetGenericArguments(), method.IsGenericMethod ? method.GetGenericArguments() : null),
                },
                OperandType.ShortInlineBrTarget => instruction with { Targets = [next + unchecked((sbyte)body[at])] },
                OperandType.InlineBrTarget => instruction with { Targets = [next + BitConverter.ToInt32(body, at)] },
                OperandType.InlineSwitch => instruction with { Targets = [.. Enumerable.Range(1, BitConverter.ToInt32(body, at)).Select(each => next + BitConverter.ToInt32(body, at + (4 * each)))] },
                OperandType.ShortInlineVar => instruction with { Variable = body[at] },
                OperandType.InlineVar => instruction with { Variable = BitConverter.ToUInt16(body, at) },
                _ => instruction with { Variable = code.Name![^1] - '0' },
            };
        }
    }

    /// <summary>Whether any method casts an object to <see cref="JsonElement"/>. Code that cannot be read may do so.</summary>
    public static bool CastsToJsonElement(Assembly assembly)
    {
        bool casts = true;
        _ = RoundTrip.Attempt(() => casts = assembly.GetTypes()
            .SelectMany(type => type.GetMembers(TypeShape.Declared | BindingFlags.Static)).OfType<MethodBase>().SelectMany(Of)
            .Any(each => each.Code == OpCodes.Unbox_Any && each.Member is Type type && (Nullable.GetUnderlyingType(type) ?? type) == typeof(JsonElement)));
        return casts;
    }
}

/// <param name="Targets">The offsets that it may branch to.</param>
internal readonly record struct Instruction(int Offset, OpCode Code, int[] Targets)
{
    public MemberInfo? Member { get; init; }

    /// <summary>The number of the argument or local variable, if it names one.</summary>
    public int Variable { get; init; }
}
