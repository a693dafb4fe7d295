using System.Reflection;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;

namespace ActorPhysics.Entities.Processes;

/// <param name="Answer">Reads the step's parameter; null if it has none.</param>
internal sealed record StepMethod(string Name, MethodInvoker Invoker, Handler? Answer);

/// <summary>The steps and conditions of a process's class, by the names that are stored. Thread-safe.</summary>
internal sealed class ProcessType
{
    private const string StartName = "Start";
    private const string CancellationName = "CancelledByParent";
    private const BindingFlags Declared = TypeShape.Declared | BindingFlags.Static;

    private readonly Dictionary<string, StepMethod> _steps = new(StringComparer.Ordinal);
    private readonly Dictionary<string, MethodInvoker> _conditions = new(StringComparer.Ordinal);
    private readonly Type _class;

    // Methods of these three shapes may also be helpers, so they can share a name, and are judged only when they are used.
    private readonly Dictionary<string, Lazy<StepMethod>> _starts = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Name, string Answer), Lazy<Handler>> _eaches = [];
    private readonly Dictionary<(string Name, string Answer), Lazy<StepMethod>> _stepsAfterAll = [];
    private readonly List<Handler> _itemAnswers = [];

    private ProcessType(Type process, Type state)
    {
        IEnumerable<MemberInfo> own =
            TypeShape.Lineage(state).TakeWhile(each => each != typeof(ProcessState)).SelectMany(each => each.GetMembers(TypeShape.Declared));
        if (own.FirstOrDefault(each => typeof(ProcessState).GetProperty(each.Name) is not null) is { } hiding)
        {
            throw new NotSupportedException($"{state.Name}.{hiding.Name} hides a member of ProcessState. Give it another name.");
        }

        _class = process;
        IEnumerable<MethodInfo> methods = TypeShape.Lineage(process).TakeWhile(each => !IsBase(each)).SelectMany(each => each.GetMethods(Declared));

        // The compiler's names for lambdas and local functions begin with a bracket. An override is called through its base.
        foreach (MethodInfo method in methods.Where(each => each is { IsGenericMethod: false, Name: not ['<', ..] }))
        {
            if (method.GetBaseDefinition().DeclaringType == method.DeclaringType && !TryAdd(method))
            {
                throw new NotSupportedException($"It has two steps or conditions named {method.Name}. Their names are stored, so they must differ.");
            }

            AddForFanOuts(method);
        }

        MethodInfo cancellation = TypeShape.Lineage(process).First(IsBase).GetMethod(CancellationName, Declared)!;
        _steps.TryAdd(CancellationName, new StepMethod(CancellationName, MethodInvoker.Create(cancellation), Answer: null));
    }

    public StepMethod Cancellation => _steps[CancellationName];

    public bool CanBeChild => _starts.Count > 0;

    /// <summary>One for each step or method that takes answers.</summary>
    public IEnumerable<Handler> Answers => _steps.Values.Select(step => step.Answer).OfType<Handler>().Concat(_itemAnswers);

    /// <summary>Null for an entity that is no process.</summary>
    /// <exception cref="NotSupportedException">The class cannot be a process.</exception>
    public static ProcessType? Of(Type entity, Type state) => TypeShape.Lineage(entity).Any(IsBase) ? new ProcessType(entity, state) : null;

    /// <param name="answer">The name of the answer that it must take; null if it must take none.</param>
    public StepMethod? FindStep(string name, string? answer = null) =>
        _steps.GetValueOrDefault(name) is { } step && step.Answer?.Name == answer ? step : null;

    /// <summary>The first step of a child. Its <see cref="StepMethod.Answer"/> describes the request.</summary>
    public StepMethod? FindStart(string request) => _starts.GetValueOrDefault(request)?.Value;

    public Handler? FindEach(string name, string answer) => _eaches.GetValueOrDefault((name, answer))?.Value;

    public StepMethod? FindStepAfterAll(string name, string answer, int count) =>
        _stepsAfterAll.GetValueOrDefault((name, answer))?.Value ?? (count == 1 ? FindStep(name, answer) : null);

    public Handler EachOf(Delegate each) => FindEach(NameOf(each), AnswerTakenBy(each.Method, typeof(Answer<,>)) ?? "")
        ?? throw new ArgumentException($"Declare it as void {each.Method.Name}(Answer<TRequest, TReply> answer), or return a Task.", nameof(each));

    /// <param name="parameter">The generic type of its parameter; null if it must have none.</param>
    public StepMethod StepTaking(Delegate then, Type? parameter)
    {
        string name = NameOf(then);
        StepMethod? step = parameter is null ? FindStep(name) : FindStepAfterAll(name, AnswerTakenBy(then.Method, parameter) ?? "", count: 1);
        string wanted = parameter is null ? "" : $"{parameter.Name.Split('`')[0]}<TRequest, TReply>";
        return step ?? throw new ArgumentException($"{name} cannot follow this wait. Declare it as Step {name}({wanted}).", nameof(then));
    }

    public MethodInvoker? FindCondition(string name) => _conditions.GetValueOrDefault(name);

    public StepMethod StepOf(Func<Step> step) => _steps.GetValueOrDefault(NameOf(step)) ?? throw NoMethod();

    public StepMethod StepOf(Delegate then, Type request)
    {
        string name = NameOf(then);
        return _steps.GetValueOrDefault(name) is { Answer: { } answer } step && answer.Message.GenericTypeArguments[0] == request
            ? step
            : throw new ArgumentException(
                $"{name} cannot take the answer to {request.Name}. "
                + $"Declare it as Step {name}(Answer<{request.Name}, {Handler.ReplyTypeOf(request)?.Name}> answer).",
                nameof(then));
    }

    public string ConditionOf(Func<bool> condition) => NameOf(condition) is var name && _conditions.ContainsKey(name) ? name : throw NoMethod();

    private static bool IsBase(Type type) => type.IsGenericType && type.GetGenericTypeDefinition() == typeof(Process<>);

    private static string? AnswerTakenBy(MethodInfo method, Type generic) =>
        method.GetParameters() is [{ ParameterType: { IsGenericType: true } only }] && only.GetGenericTypeDefinition() == generic
            ? Handler.AnswerName(only.GenericTypeArguments[0])
            : null;

    private void AddForFanOuts(MethodInfo method)
    {
        if (method.GetParameters() is not [var only])
        {
            return;
        }

        bool isStep = method.ReturnType == typeof(Step);
        if (isStep && method.Name == StartName && Handler.ReplyTypeOf(only.ParameterType) is not null)
        {
            _starts.TryAdd(TypeShape.NameOf(only.ParameterType), new Lazy<StepMethod>(() => StepWith(new Handler(only.ParameterType))));
        }
        else if (AnswerTakenBy(method, isStep ? typeof(Answers<,>) : typeof(Answer<,>)) is { } answer)
        {
            bool isNew = isStep
                ? _stepsAfterAll.TryAdd((method.Name, answer), new Lazy<StepMethod>(() => StepWith(new Handler(only))))
                : _eaches.TryAdd((method.Name, answer), new Lazy<Handler>(() => new Handler(method)));
            if (isNew && ValueCodec.Of(only.ParameterType.GenericTypeArguments[0], JsonRole.Request).Problem is null)
            {
                _itemAnswers.Add(new Handler(only, asSingle: true));
            }
        }

        StepMethod StepWith(Handler parameter) => new(method.Name, MethodInvoker.Create(method), parameter);
    }

    /// <returns>False if its name is taken.</returns>
    private bool TryAdd(MethodInfo method)
    {
        ParameterInfo[] parameters = method.GetParameters();
        if (method.ReturnType == typeof(bool) && parameters is [])
        {
            return _conditions.TryAdd(method.Name, MethodInvoker.Create(method));
        }

        if (method.ReturnType != typeof(Step))
        {
            return true;
        }

        if (method.Name is "Handle" or "HandleAsync")
        {
            throw new NotSupportedException("A handler returns a Step. Let it call MoveTo instead.");
        }

        Handler? answer = parameters is [{ ParameterType.IsGenericType: true } only]
            && only.ParameterType.GetGenericTypeDefinition() == typeof(Answer<,>) ? new Handler(only) : null;
        bool isHelper = answer is null && parameters is not [];
        return isHelper || _steps.TryAdd(method.Name, new StepMethod(method.Name, MethodInvoker.Create(method), answer));
    }

    private string NameOf(Delegate method)
    {
        ArgumentNullException.ThrowIfNull(method);
        return method.Method is { Name: not ['<', ..], DeclaringType: { } owner } named && owner.IsAssignableFrom(_class)
            ? named.Name
            : throw NoMethod();
    }

    private InvalidOperationException NoMethod() =>
        new($"Steps and conditions are stored by name, so each must be a method of {_class.Name}, and no lambda, local or generic one.");
}
