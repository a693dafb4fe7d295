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
    public static IEnumerable<(OpCode Code, MemberInfo Member)> Of(MethodBase method)
    {
        byte[] body = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        int at = 0;
        while (at < body.Length)
        {
            OpCode code = ByValue[body[at] == 0xFE ? unchecked((short)(0xFE00 | body[at + 1])) : body[at]];
            at += code.Size;
            if (code.OperandType is OperandType.InlineField or OperandType.InlineMethod or OperandType.InlineType)
            {
                yield return (code, method.Module.ResolveMember(
                    BitConverter.ToInt32(body, at), method.DeclaringType?.GetGenericArguments(), method.IsGenericMethod ? method.GetGenericArguments() : null)!);
            }

            at += code.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(body, at)),
                _ => 4,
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
