using System.Collections.Immutable;
using System.Reflection;
using System.Reflection.Emit;
using System.Text;

namespace ActorPhysics.Serialization.Code;

/// <summary>
/// Describes a method by the operations on each path through it. Debug and Release builds differ in temporary variables, jumps and the direction
/// of their conditions, and none of those shows here.
/// Values are names: a constant, the number of an operation, or a test ('?') or its negation ('!').
/// </summary>
internal sealed class CodePaths
{
    private const int MaxSteps = 50_000;

    // The later rounds of a loop show what it carries from one round to the next.
    private const int MaxRounds = 3;

    private const string Zero = "ldc.i4.0";
    private const string One = "ldc.i4.1";

    private readonly CodeStep[] _steps;
    private readonly Dictionary<int, int> _indexByOffset;
    private readonly ExceptionHandlingClause[] _clauses;
    private readonly Stack<CodePath> _open = new([new CodePath()]);
    private readonly StringBuilder _text = new();
    private int _operations;

    private CodePaths(MethodBase method, CodeStep[] steps)
    {
        _steps = steps;
        _indexByOffset = steps.Index().ToDictionary(each => each.Item.Instruction.Offset, each => each.Index);
        _clauses = [.. method.GetMethodBody()?.ExceptionHandlingClauses ?? []];
    }

    /// <summary>A method that catches exceptions, or has too many paths, is described by its plain instructions.</summary>
    public static string Describe(MethodBase method, CodeStep[] steps)
    {
        var paths = new CodePaths(method, steps);
        return paths.TryWalk() ? paths._text.ToString() : paths.ListInstructions();
    }

    private static string Test(string value) => value is Zero or One or ['?' or '!', ..] ? value : $"?{value}";

    private static string Not(string test) => test switch
    {
        Zero => One,
        One => Zero,
        ['?', ..] => $"!{test[1..]}",
        _ => $"?{test[1..]}",
    };

    /// <param name="comparison">An instruction such as <c>clt</c> or <c>bge.un</c>.</param>
    private static string Compare(string comparison, CodePath path)
    {
        string right = path.Pop();
        string left = path.Pop();
        string relation = comparison[1..3];
        string sign = comparison[3..];
        string test = relation switch
        {
            "eq" or "ne" => right == Zero ? Not(Test(left)) : $"?eq({left},{right})",
            "gt" or "le" => right == Zero && sign == ".un" ? Test(left) : $"?gt{sign}({left},{right})",
            _ => $"?lt{sign}({left},{right})",
        };
        return relation is "ne" or "le" or "ge" ? Not(test) : test;
    }

    private static int InputsOf(CodeStep step) => step.Instruction.Code.StackBehaviourPop switch
    {
        StackBehaviour.Pop0 => 0,
        StackBehaviour.Varpop when step.Member is MethodBase called =>
            called.GetParameters().Length + (called.IsStatic || step.Name == "newobj" ? 0 : 1),

        // The name lists the inputs, as Popref_popi does.
        var inputs => inputs.ToString().Split('_').Length,
    };

    private static bool HasResult(CodeStep step) => step.Instruction.Code.StackBehaviourPush switch
    {
        StackBehaviour.Push0 => false,
        StackBehaviour.Varpush => step.Member is MethodInfo called && called.ReturnType != typeof(void),
        _ => true,
    };

    private static bool Covers(ExceptionHandlingClause clause, int offset) =>
        offset >= clause.TryOffset && offset < clause.TryOffset + clause.TryLength;

    private string ListInstructions()
    {
        IEnumerable<string> caught = _clauses.Where(each => each.Flags == ExceptionHandlingClauseOptions.Clause)
            .Select(each => $"{each.TryOffset} {each.TryLength} {CodeStep.NameOf(each.CatchType)}");
        return string.Join('\n', _steps.Select(step => $"{step.Name} {step.Operand}").Concat(caught));
    }

    private bool TryWalk()
    {
        if (_steps is [] || _steps.Any(step => step.Name == "calli") || _clauses.Any(each => each.Flags != ExceptionHandlingClauseOptions.Finally))
        {
            return false;
        }

        for (int count = 0; count < MaxSteps && _open.TryPop(out CodePath? path); count++)
        {
            CodeStep step = _steps[path.Next++];
            if (TryMoveValue(step, path) || Run(step, path))
            {
                _open.Push(path);
            }
        }

        return _open.Count == 0;
    }

    private bool TryMoveValue(CodeStep step, CodePath path)
    {
        string Variable() => path.Variables.GetValueOrDefault(step.Operand, step.Operand is ['a', ..] ? step.Operand : Zero);
        switch (step.Name)
        {
            case "nop":
            case "conv.i8" when path.Values.Peek() == Zero:
                break;
            case "pop":
                path.Pop();
                break;
            case "dup":
                path.Push(path.Values.Peek());
                break;
            case "ldnull":
                path.Push(Zero);
                break;
            case "ldloc" or "ldarg":
                path.Push(Variable() is ['*', ..] cell ? Write($"load {cell}") : Variable());
                break;
            case "stloc" or "starg":
                path.Variables = path.Variables.SetItem(step.Operand, path.Pop());
                break;
            case "ldloca" or "ldarga":
                // From here on the variable is a cell, which any operation that has its address may change.
                path.Variables = path.Variables.SetItem(step.Operand, Variable() is ['*', ..] ? Variable() : $"*{Write($"cell {Variable()}")}");
                path.Push($"&{Variable()}");
                break;
            case "ceq" or "cgt" or "cgt.un" or "clt" or "clt.un":
                path.Push(Compare(step.Name, path));
                break;
            case "ldstr" or ['l', 'd', 'c', ..]:
                path.Push(step.Operand.Length == 0 ? step.Name : $"{step.Name} {step.Operand.Length}:{step.Operand}");
                break;
            default:
                return false;
        }

        return true;
    }

    /// <summary>Returns whether the path goes on.</summary>
    private bool Run(CodeStep step, CodePath path)
    {
        int[] targets = step.Instruction.Targets;
        switch (step.Name)
        {
            case "ret" or "throw":
                Write($"{step.Name} {path.Values.FirstOrDefault()}");
                return false;
            case "br" or "leave" or "endfinally":
                Jump(step, path);
                return true;
            case "switch":
                Write($"switch {targets.Length} {path.Pop()}");
                Array.ForEach(targets, target => _open.Push(path with { Next = _indexByOffset[target] }));
                return true;
            case "brtrue" or "brfalse":
                Branch(step.Name == "brtrue" ? Test(path.Pop()) : Not(Test(path.Pop())), targets[0], path);
                return true;
            case var comparison when targets is [var target]:
                Branch(Compare(comparison, path), target, path);
                return true;
            default:
                return Operate(step, path);
        }
    }

    /// <summary>The way to a target leads through the <c>finally</c> blocks that are left.</summary>
    private void Jump(CodeStep step, CodePath path)
    {
        if (step.Instruction.Targets is [var target])
        {
            IEnumerable<ExceptionHandlingClause> left = _clauses.Where(each => Covers(each, step.Instruction.Offset) && !Covers(each, target));
            path.Jumps = left.Reverse().Aggregate(path.Jumps.Push(target), (jumps, clause) => jumps.Push(clause.HandlerOffset));
        }

        path.Jumps = path.Jumps.Pop(out int offset);
        path.Next = _indexByOffset[offset];
    }

    private void Branch(string test, int target, CodePath path)
    {
        bool jumpsIfTrue = test is One or ['?', ..];
        if (test is not (Zero or One))
        {
            Write($"if {test[1..]}");
            _open.Push(path with { Next = jumpsIfTrue ? path.Next : _indexByOffset[target] });
        }

        path.Next = jumpsIfTrue ? _indexByOffset[target] : path.Next;
    }

    private bool Operate(CodeStep step, CodePath path)
    {
        string result = Write($"{step.Name} {step.Operand} {string.Join(',', Enumerable.Range(0, InputsOf(step)).Select(_ => path.Pop()))}");
        if (HasResult(step))
        {
            path.Push(result);
        }

        int round = path.Rounds.GetValueOrDefault(path.Next) + 1;
        path.Rounds = path.Rounds.SetItem(path.Next, round);
        return round < MaxRounds;
    }

    /// <summary>Returns the name of the operation's result.</summary>
    private string Write(string operation)
    {
        _text.Append(operation).Append('\n');
        return $"#{++_operations}";
    }

    private sealed record CodePath
    {
        public int Next { get; set; }
        public ImmutableStack<string> Values { get; private set; } = [];
        public ImmutableStack<int> Jumps { get; set; } = [];
        public ImmutableDictionary<string, string> Variables { get; set; } = ImmutableDictionary<string, string>.Empty;
        public ImmutableDictionary<int, int> Rounds { get; set; } = ImmutableDictionary<int, int>.Empty;

        public void Push(string value) => Values = Values.Push(value);

        public string Pop()
        {
            Values = Values.Pop(out string value);
            return value;
        }
    }
}
