using System.Collections.Immutable;
using System.Reflection;
using System.Reflection.Emit;
using System.Text.Json.Nodes;

namespace ActorPhysics.Serialization;

/// <summary>
/// Finds the members of a stored object that a migration step can reach. It follows the step's argument along every path, and gives up at any use
/// but a lookup or change under a constant name. It serves the steps that declare no changes. See docs/design/stored-form.md.
/// </summary>
internal sealed class StepReach
{
    private const int MaxDepth = 8;

    // A slot of the stack, or a variable, holds this, a constant string, or null for anything else.
    private static readonly object Document = new();

    private static readonly string[] ByName = ["get_Item", "set_Item", "Add", "TryAdd", "Remove", "ContainsKey", "TryGetPropertyValue"];

    private static readonly Lazy<bool> Works = new(() => StepProbes.AreReadBy(Infer));

    private readonly SortedSet<string> _names = new(StringComparer.Ordinal);
    private int _framesLeft = 20_000;
    private int _depth;

    /// <summary>The names that the step uses; null if it may reach any member, or if this runtime's code cannot be read.</summary>
    public static string[]? NamesIn(MethodInfo step) => Works.Value ? Infer(step) : null;

    private static string[]? Infer(MethodInfo step)
    {
        var reach = new StepReach();
        bool isKnown = false;
        _ = RoundTrip.Attempt(() => isKnown = !MayClimb(step) && reach.TryFollow(step, [Document]));
        return isKnown ? [.. reach._names] : null;
    }

    /// <summary>Any member's node leads back to the whole object.</summary>
    private static bool MayClimb(MethodInfo step)
    {
        var code = new ReachedCode([step], step.Module.Assembly, isUnread: static _ => false);
        return code.CallsUnknownCode || code.OutsideWriters.Any() || Array.Exists(
            code.Steps, each => each.Member is { Name: "get_Parent" or "get_Root" } or { DeclaringType.Namespace: "System.Reflection" });
    }

    private static bool IsByName(MethodBase called) =>
        (called.DeclaringType == typeof(JsonObject) || called.DeclaringType == typeof(JsonNode))
        && ByName.Contains(called.Name, StringComparer.Ordinal);

    /// <summary>Where the code may go on. The end of a <c>finally</c> leads to wherever any block is left for.</summary>
    private static IEnumerable<int> SuccessorsOf(CodeStep step, CodeStep[] steps) => step.Instruction.Code.FlowControl switch
    {
        _ when step.Name == "endfinally" => steps.Where(each => each.Name == "leave").SelectMany(each => each.Instruction.Targets),
        FlowControl.Return or FlowControl.Throw or FlowControl.Branch => step.Instruction.Targets,
        _ => step.Instruction.Targets.Append(step.Instruction.Offset + step.Instruction.Code.Size + step.Instruction.Operand.Length),
    };

    private bool TryFollow(MethodBase method, IEnumerable<object?> arguments)
    {
        CodeStep[] steps = CodeStep.AllOf(method);
        Dictionary<int, CodeStep> byOffset = steps.ToDictionary(step => step.Instruction.Offset);
        IList<ExceptionHandlingClause> clauses = method.GetMethodBody()!.ExceptionHandlingClauses;
        int[] handlers =
        [
            .. clauses.Select(clause => clause.HandlerOffset),
            .. clauses.Where(clause => clause.Flags == ExceptionHandlingClauseOptions.Filter).Select(clause => clause.FilterOffset),
        ];

        // Through its address, a variable can be read or changed unseen.
        string[] exposed = [.. steps.Where(step => step.Name is "ldloca" or "ldarga").Select(step => step.Operand)];
        var given = arguments.Index().ToImmutableSortedDictionary(each => $"arg{each.Index}", each => each.Item, StringComparer.Ordinal);
        Stack<Frame> open = new([new Frame(Offset: 0, Stack: [], given)]);
        HashSet<Frame> seen = [];
        while (open.TryPop(out Frame? frame))
        {
            if (!seen.Add(frame))
            {
                continue;
            }

            CodeStep step = byOffset[frame.Offset];
            if (--_framesLeft < 0 || Array.Exists(exposed, name => frame.Variables.GetValueOrDefault(name) == Document)
                || TryRun(step, frame with { Variables = frame.Variables.RemoveRange(exposed) }) is not { } after)
            {
                return false;
            }

            foreach (int offset in SuccessorsOf(step, steps))
            {
                open.Push(after with { Offset = offset });
            }

            foreach (int offset in handlers)
            {
                open.Push(after with { Offset = offset, Stack = [null] });
            }
        }

        return true;
    }

    /// <summary>Null if the instruction may let the document out of sight.</summary>
    private Frame? TryRun(CodeStep step, Frame frame)
    {
        ImmutableArray<object?> stack = frame.Stack;
        OpCode code = step.Instruction.Code;
        return step.Name switch
        {
            "ldstr" => frame with { Stack = stack.Add(step.Operand) },
            "dup" => frame with { Stack = stack.Add(stack[^1]) },
            "ldloc" or "ldarg" => frame with { Stack = stack.Add(frame.Variables.GetValueOrDefault(step.Operand)) },
            "stloc" or "starg" => frame.Store(step.Operand),
            "leave" or "endfinally" => frame with { Stack = [] },
            "ret" => stack.Contains(Document) ? null : frame,
            "calli" or "jmp" => null,
            "call" or "callvirt" or "newobj" => TryCall(step, frame),
            _ when stack[^FlowFrame.CountOf(code.StackBehaviourPop)..].Contains(Document) => null,
            _ => frame.Replace(FlowFrame.CountOf(code.StackBehaviourPop), hasResult: FlowFrame.CountOf(code.StackBehaviourPush) > 0),
        };
    }

    private Frame? TryCall(CodeStep step, Frame frame)
    {
        var called = (MethodBase)step.Member!;
        bool creates = step.Name == "newobj";
        int count = called.GetParameters().Length + (called.IsStatic || creates ? 0 : 1);
        ImmutableArray<object?> arguments = frame.Stack[^count..];
        if (IsByName(called) && arguments is [var receiver, string name, .. var rest] && receiver == Document && !rest.Contains(Document))
        {
            _names.Add(name);
        }
        else if (arguments.Contains(Document) && !TryFollowHelper(called, arguments))
        {
            return null;
        }

        return frame.Replace(count, hasResult: creates || (called is MethodInfo method && method.ReturnType != typeof(void)));
    }

    private bool TryFollowHelper(MethodBase called, ImmutableArray<object?> arguments)
    {
        _depth++;
        bool isKnown = _depth <= MaxDepth && called is { IsStatic: true, IsVirtual: false } && !TypeShape.IsBaseLibrary(called.DeclaringType!)
            && TryFollow(called, arguments);
        _depth--;
        return isKnown;
    }

    private sealed record Frame(int Offset, ImmutableArray<object?> Stack, ImmutableSortedDictionary<string, object?> Variables)
    {
        public Frame Replace(int operands, bool hasResult) => this with { Stack = hasResult ? Stack[..^operands].Add(null) : Stack[..^operands] };

        public Frame Store(string variable) =>
            new(Offset, Stack[..^1], Stack[^1] is { } value ? Variables.SetItem(variable, value) : Variables.Remove(variable));

        public bool Equals(Frame? other) => Offset == other?.Offset && Stack.SequenceEqual(other.Stack) && Variables.SequenceEqual(other.Variables);

        public override int GetHashCode() => Offset;
    }
}
