using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text;
using ActorPhysics.Serialization.Inspection;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Code;

/// <summary>
/// One pass over the IL of one call, in the order of the code, which follows values from fields to fields and results. A value also depends on the conditions of the
/// branches around it. It is an estimate: <see cref="MachineLayout"/> only decides by it what to look at, and how much a difference means.
/// </summary>
internal sealed class FlowFrame(FieldFlow flow, MethodBase method, FlowValue[] arguments, FieldSet callerControl)
{
    private readonly IList<LocalVariableInfo> _variables = method.GetMethodBody()?.LocalVariables ?? [];
    private readonly Dictionary<int, (FlowValue[] Stack, FlowValue[] Locals)> _atTargets = [];
    private readonly List<Region> _regions = [];
    private FlowValue[] _locals = new FlowValue[method.GetMethodBody()?.LocalVariables.Count ?? 0];
    private List<FlowValue> _stack = [];
    private bool _fallsThrough = true;

    public FlowValue Result { get; private set; }

    private FieldSet Control => _regions.Aggregate(callerControl, (all, region) => all | region.Condition.Data);

    /// <returns>The number of instructions.</returns>
    public int Run()
    {
        int count = 0;
        foreach (Instruction instruction in MethodCode.InstructionsOf(method))
        {
            Arrive(instruction.Offset);
            Step(instruction);
            count++;
        }

        Arrive(int.MaxValue);
        return count;
    }

    private static bool IsGenerated(Type type) => type.Name.StartsWith('<');

    public static int CountOf(StackBehaviour behaviour) =>
        behaviour is StackBehaviour.Pop0 or StackBehaviour.Push0 ? 0 : behaviour.ToString().Split('_').Length;

    private static FlowValue[] Merge(IReadOnlyList<FlowValue> values, FlowValue[] others) =>
        values.Count == others.Length ? [.. values.Zip(others, (one, other) => one == other ? one : FlowValue.Join(one, other))] : others;

    private void Arrive(int offset)
    {
        if (_atTargets.Remove(offset, out (FlowValue[] Stack, FlowValue[] Locals) other))
        {
            _stack = [.. _fallsThrough ? Merge(_stack, other.Stack) : other.Stack];
            _locals = _fallsThrough ? Merge(_locals, other.Locals) : other.Locals;
        }
        else if (!_fallsThrough)
        {
            _stack.Clear();
        }

        _fallsThrough = true;
        foreach (Region region in _regions.FindAll(each => each.End <= offset))
        {
            _regions.Remove(region);
            if (_stack.Count > 0)
            {
                _stack[^1] = _stack[^1].With(region.Condition.Data);
            }

            if (flow.Writes.Count > region.FirstWrite)
            {
                flow.Refilled |= flow.Writes.Skip(region.FirstWrite).Aggregate(
                    region.Condition.Presence, (common, write) => (write.Data - region.Condition.Data).Overlaps(flow.Inputs) ? default : common & write.Path);
            }
        }
    }

    private void Step(Instruction instruction)
    {
        (OpCode code, int index) = (instruction.Code, instruction.Variable);
        switch (code.Name!.Split('.')[0])
        {
            case "ldarg" or "ldarga":
                _stack.Add(arguments.ElementAtOrDefault(index) with { Local = null });
                break;
            case "ldloc":
                _stack.Add(_locals[index] with { Local = index });
                break;
            case "ldloca":
                FlowValue local = _locals[index];
                _stack.Add(local with { Local = index, IsExisting = local.IsExisting && _variables[index].LocalType.IsByRefLike });
                break;
            case "stloc":
                _locals[index] = Pop().With(Control);
                break;
            case "dup":
                FlowValue top = Pop();
                _stack.AddRange([top, top]);
                break;
            case "ldfld" or "ldflda":
                Load((FieldInfo)instruction.Member!, Pop(), isAddress: code == OpCodes.Ldflda);
                break;
            case "ldsfld" or "ldsflda":
                _stack.Add(FlowValue.Existing);
                break;
            case "stfld":
                Assign((FieldInfo)instruction.Member!, value: Pop(), owner: Pop());
                break;
            case "stelem" or "stind" or "stobj" or "initobj":
                FlowValue[] operands = Pop(CountOf(code.StackBehaviourPop));
                Mutate(operands[0], typeof(Array), FlowValue.Join(operands).Data);
                break;
            case "call" or "callvirt" or "newobj":
                Call((MethodBase)instruction.Member!, code);
                break;
            case "ldftn" or "ldvirtftn":
                Pop(CountOf(code.StackBehaviourPop));
                _stack.Add(RunLater((MethodBase)instruction.Member!));
                break;
            case "ret":
                Result = FlowValue.Join(Result, Pop()).With(Control);
                Jump(int.MaxValue);
                break;
            case "throw" or "rethrow":
                flow.Output |= Pop().Data | Control;
                _fallsThrough = false;
                break;
            default:
                Compute(instruction);
                break;
        }
    }

    private void Compute(Instruction instruction)
    {
        OpCode code = instruction.Code;
        flow.IsComplete &= code.StackBehaviourPop != StackBehaviour.Varpop;
        FlowValue value = FlowValue.Join(Pop(CountOf(code.StackBehaviourPop)));
        if (CountOf(code.StackBehaviourPush) > 0)
        {
            _stack.Add(code == OpCodes.Newarr ? new() { Data = value.Data } : value);
        }

        foreach (int target in instruction.Targets.Where(target => target > instruction.Offset))
        {
            _atTargets[target] = _atTargets.TryGetValue(target, out (FlowValue[] Stack, FlowValue[] Locals) other)
                ? (Merge(_stack, other.Stack), Merge(_locals, other.Locals))
                : ([.. _stack], [.. _locals]);
        }

        if (instruction.Targets is not [_, ..])
        {
            return;
        }

        int end = instruction.Targets.Max();
        if (code.FlowControl == FlowControl.Branch)
        {
            Jump(end);
        }
        else if (end > instruction.Offset)
        {
            flow.HasBranched = true;
            _regions.Add(new Region(value, flow.Writes.Count) { End = end });
        }
        else
        {
            // The condition of a loop comes after its body.
            flow.Output |= value.Data;
        }
    }

    /// <summary>Whether the skipped code runs depends on the conditions that led here.</summary>
    private void Jump(int target)
    {
        _regions.ForEach(region => region.End = Math.Max(region.End, target));
        _fallsThrough = false;
    }

    private void Store(int local, FlowValue value) => _locals[local] = FlowValue.Join(_locals[local], value);

    private void Load(FieldInfo field, FlowValue owner, bool isAddress)
    {
        if (IsGenerated(field.DeclaringType!))
        {
            _stack.Add(flow.Closures.GetValueOrDefault(field, FlowValue.Existing));
            return;
        }

        FieldSet own = LibraryCalls.IsLibrary(field.DeclaringType!) ? default : flow.Numbers.Of(field);
        bool mayBeNull = !field.FieldType.IsValueType || Nullable.GetUnderlyingType(field.FieldType) is not null;
        _stack.Add(new() { Path = owner.Path | own, Data = owner.Data | own, Presence = mayBeNull ? own : default, IsExisting = true });
        flow.Inputs |= !owner.Data.IsEmpty && (owner.Data - flow.Inputs).IsEmpty ? own : default;
        if (isAddress && owner.IsExisting && !field.IsInitOnly && !flow.Machine.IsAssignableTo(field.DeclaringType))
        {
            flow.MutatedTypes.Add(field.DeclaringType!);
        }

        flow.Mentioned |= own;
    }

    private void Assign(FieldInfo field, FlowValue value, FlowValue owner)
    {
        Type type = field.DeclaringType!;
        if (IsGenerated(type))
        {
            flow.Closures[field] = FlowValue.Join(flow.Closures.GetValueOrDefault(field), value.With(Control));
            return;
        }

        FieldSet own = LibraryCalls.IsLibrary(type) ? default : flow.Numbers.Of(field);
        if (owner.IsExisting && flow.Machine.IsAssignableTo(type))
        {
            flow.Refilled |= flow.HasBranched ? default : own - flow.Mentioned;
            Write(own, value.Data);
        }
        else
        {
            flow.Initialized |= owner.IsExisting ? default : own;
            flow.Fed |= (value.Data | Control).IsEmpty && !value.IsExisting ? default : own;
            Mutate(owner with { Path = owner.Path | own }, type.IsValueType ? typeof(Array) : type, value.Data);
        }

        flow.Mentioned |= own;
    }

    private void Write(FieldSet fields, FieldSet data)
    {
        flow.Writes.Add((fields, data));
        flow.Edges.Add((data | Control, fields));
    }

    /// <param name="type">What is changed; <see cref="Array"/> for memory behind a span or a reference.</param>
    private void Mutate(FlowValue target, Type type, FieldSet data)
    {
        if (target.IsExisting)
        {
            flow.MutatedTypes.Add(type.IsByRefLike || type.IsByRef ? typeof(Array) : type);
            Write(target.Path, data);
        }
        else if (!method.IsSpecialName)
        {
            // The caller of a constructor or a setter does this for it.
            Fill(target, type, data);
        }
    }

    /// <summary>A new object takes data in. It is in a variable, or still on the stack for an initializer; anything else may be the result's buffer.</summary>
    private void Fill(FlowValue target, Type type, FieldSet data)
    {
        data |= Control;
        if (target.Local is { } local)
        {
            Store(local, new() { Data = data });
        }
        else if (_stack.Count > 0)
        {
            _stack[^1] = _stack[^1].With(data);
        }

        // A machine of bytes writes its result through spans and writers.
        bool isWriter = target.Data.Overlaps(FieldSet.Arguments) && EngineTypes.RawMachineOf(flow.Machine) is not null
            && type != typeof(DefaultInterpolatedStringHandler) && type != typeof(StringBuilder);
        flow.Output |= isWriter || (target.Local is null && _stack.Count == 0) ? data : default;
    }

    private void Call(MethodBase called, OpCode code)
    {
        Type owner = called.DeclaringType!;
        bool creates = code == OpCodes.Newobj;
        FlowValue[] passed = Pop(called.GetParameters().Length + (called.IsStatic || creates ? 0 : 1));
        FieldSet data = FlowValue.Join(passed).Data;
        MethodBase[] targets = [.. flow.TargetsOf(called, code == OpCodes.Callvirt)];
        FlowValue result = FlowValue.Join([.. targets.Select(target => flow.Run(target, creates ? [default, .. passed] : passed, Control))]);
        if (creates)
        {
            IEnumerable<MethodInfo> later = IsGenerated(owner) || EngineTypes.IsCapture(owner) ? owner.GetMethods(TypeShape.Declared) : [];
            later = later.Where(each => each.Name is "MoveNext" or "WriteTo");
            _stack.Add(new() { Data = later.Aggregate(data, (all, each) => all | RunLater(each).Data) });
            return;
        }

        bool returns = called is MethodInfo info && info.ReturnType != typeof(void);
        if (targets.Length == 0)
        {
            result = LibraryCalls.IsDiagnostic(called) ? default : CallUnread(called, passed, data, returns);
        }
        else if (!returns && called.IsSpecialName && !called.IsStatic && !passed[0].IsExisting)
        {
            Mutate(passed[0], owner, data);
        }

        foreach ((ParameterInfo parameter, FlowValue argument) in called.GetParameters().Zip(passed.Skip(called.IsStatic ? 0 : 1)))
        {
            if (parameter.ParameterType.IsByRef && !parameter.IsIn && argument.Local is { } local)
            {
                Store(local, new() { Path = passed[0].Path, Data = data | result.Data, IsExisting = true });
            }
            else if (parameter.ParameterType.IsByRef && !parameter.IsIn && targets.Length == 0 && argument.IsExisting && called.Name != "Read")
            {
                Write(argument.Path, data);
            }
        }

        if (returns)
        {
            _stack.Add(result);
        }
    }

    private FlowValue CallUnread(MethodBase called, FlowValue[] passed, FieldSet data, bool returns)
    {
        Type owner = called.DeclaringType!;
        FlowValue first = passed.FirstOrDefault();
        flow.Varies |= LibraryCalls.Varies(called);
        flow.IsComplete &= !(owner.IsAssignableTo(typeof(Delegate)) && first.IsExisting) && owner.Namespace != "System.Reflection";
        if (LibraryCalls.ChangedArgument(called, passed.Length) is >= 0 and var changed)
        {
            bool isFirstUse = called.Name == "Clear" && !flow.Written.Overlaps(first.Path) && !flow.Output.Overlaps(first.Path) && !Control.Overlaps(first.Path);
            flow.Refilled |= isFirstUse || called.Name == "GetOrAdd" ? first.Presence : default;
            Mutate(passed[changed], called.IsStatic || changed > 0 ? called.GetParameters()[called.IsStatic ? changed : changed - 1].ParameterType : owner, data);
        }
        else if (called.IsConstructor)
        {
            Mutate(first with { IsExisting = first.IsExisting && owner.IsValueType }, owner, owner.IsValueType ? data : default);
        }
        else if (!returns && (LibraryCalls.IsOurs(owner) || called.Name.StartsWith("Throw", StringComparison.Ordinal)))
        {
            flow.Output |= data | Control;
        }

        bool isExisting = first.IsExisting || !first.Path.IsEmpty;
        return LibraryCalls.Copies(called) ? new() { Data = data }
            : new() { Path = first.Path, Data = data, Presence = LibraryCalls.TestsPresence(called) ? first.Presence : default, IsExisting = isExisting };
    }

    /// <summary>A lambda or an iterator, whose arguments are not known.</summary>
    private FlowValue RunLater(MethodBase later) => new()
    {
        Data = FlowValue.Join([.. flow.TargetsOf(later, isVirtualCall: true)
            .Select(target => flow.Run(target, [.. Enumerable.Repeat(FlowValue.Existing, target.GetParameters().Length + 1)], Control))]).Data,
    };

    private FlowValue Pop() => Pop(1)[0];

    /// <summary>A handler begins with an exception that nothing pushed, so the stack may be short.</summary>
    private FlowValue[] Pop(int count)
    {
        int present = Math.Min(count, _stack.Count);
        FlowValue[] popped = [.. new FlowValue[count - present], .. _stack[^present..]];
        _stack.RemoveRange(_stack.Count - present, present);
        return popped;
    }

    /// <summary>The code that a conditional branch decides about.</summary>
    private sealed class Region(FlowValue condition, int firstWrite)
    {
        public FlowValue Condition => condition;
        public int FirstWrite => firstWrite;
        public int End { get; set; }
    }
}
