using System.Globalization;

namespace ActorPhysics.Checking.Histories;

/// <summary>Turns one form of a notation into an event.</summary>
internal abstract class EventParser
{
    /// <summary>Deeper nesting is refused: reading recurses, and a stack is small.</summary>
    protected const int MaxDepth = 64;

    private readonly Dictionary<string, ProcessId> _namedProcesses = new(StringComparer.Ordinal);
    private bool _omitsFunctions;

    protected TextCache Texts { get; } = new();

    /// <param name="ordinal">The event's place among those of its file, which is its index where it states none.</param>
    /// <returns>The event; null for one that no client caused, such as a fault that the test injected.</returns>
    /// <exception cref="MalformedFormException">The form is no event.</exception>
    public OperationEvent? Parse(ReadOnlySpan<byte> form, long ordinal)
    {
        var fields = new EventFields { Index = Value.Of(ordinal), Time = Value.Of(0) };
        ReadFields(form, ref fields);
        if (ClientOf(fields) is not { } process)
        {
            return null;
        }

        var index = new EventIndex(Integer(fields.Index, "index"));
        return new OperationEvent(index, new EventTime(Integer(fields.Time, "time")), process, TypeOf(fields.Type), FunctionOf(fields), fields.Key, fields.Value);
    }

    protected abstract void ReadFields(ReadOnlySpan<byte> form, ref EventFields fields);

    /// <summary>Null for a fault injector: a nemesis, or a process without a number that reports <c>info</c> and has invoked nothing.</summary>
    private ProcessId? ClientOf(in EventFields fields)
    {
        Value process = fields.Process ?? throw new MalformedFormException("an event needs the field \"process\"");
        if (AsInteger(process) is { } number)
        {
            return new ProcessId(number);
        }

        string name = process.ToString();
        if (_namedProcesses.TryGetValue(name, out ProcessId known))
        {
            return known;
        }

        if (name.Contains("nemesis", StringComparison.OrdinalIgnoreCase) || TypeOf(fields.Type) == EventType.Info)
        {
            return null;
        }

        if (process.IsNil)
        {
            throw new MalformedFormException("the field \"process\" must be a number or a name");
        }

        return _namedProcesses[name] = new ProcessId(long.MinValue + _namedProcesses.Count) { Name = name };
    }

    /// <summary>Elle's transactions need no function: their value is a list of steps, which a completion may leave out.</summary>
    private string FunctionOf(in EventFields fields)
    {
        if (fields.Function is { Kind: ValueKind.Text } function)
        {
            return function.AsText;
        }

        bool isTransaction = fields.Value.Kind == ValueKind.List ? fields.Value.AsList.All(step => step.Kind == ValueKind.List) : fields.Value.IsNil && _omitsFunctions;
        if (!isTransaction || fields.Function is { IsNil: false })
        {
            throw new MalformedFormException("an event needs the field \"f\", a name");
        }

        _omitsFunctions = true;
        return "txn";
    }

    private static long? AsInteger(Value value) =>
        value.IsInteger ? value.AsInteger
        : value.Kind == ValueKind.Text && long.TryParse(value.AsText, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out long number) ? number
        : null;

    private static long Integer(Value value, string field) =>
        AsInteger(value) ?? throw new MalformedFormException($"the field \"{field}\" is {value}, but must be an integer");

    private static EventType TypeOf(Value? type) => type is not { Kind: ValueKind.Text } name
        ? throw new MalformedFormException("an event needs the field \"type\": invoke, ok, fail or info")
        : name.AsText switch
        {
            "invoke" => EventType.Invoke,
            "ok" => EventType.Ok,
            "fail" => EventType.Fail,
            "info" => EventType.Info,
            _ => throw new MalformedFormException($"the field \"type\" is {name}, but must be invoke, ok, fail or info"),
        };

    /// <summary>The fields of an event as they stand there, each still to be judged.</summary>
    protected struct EventFields
    {
        public Value Index;
        public Value Time;
        public Value? Process;
        public Value? Type;
        public Value? Function;
        public Value Key;
        public Value Value;
    }
}
