using System.Reflection;
using System.Runtime.CompilerServices;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Services;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>One <c>Handle</c> method, with the codecs of its message and its reply.</summary>
internal sealed class Handler
{
    // Both are null in a client that has only the contracts, and for the messages of steps.
    private readonly MethodInvoker? _invoker;
    private readonly Func<object?, ValueTask<object?>>? _await;
    private readonly ValueCodec _request;

    // Null unless the message is one answer, or several.
    private readonly Func<Message, object>? _readAnswer;

    /// <exception cref="NotSupportedException">The method cannot be a handler.</exception>
    public Handler(MethodInfo method)
    {
        if (method.GetParameters() is not [{ ParameterType: { IsAbstract: false, IsByRef: false, ContainsGenericParameters: false } message }])
        {
            throw new NotSupportedException($"{method} must have one parameter, of a concrete type. A handler is not cancelled, so it takes no token.");
        }

        (Message, Method, _invoker) = (message, method, MethodInvoker.Create(method));
        Type? generic = message.IsGenericType ? message.GetGenericTypeDefinition() : null;
        bool isAnswer = generic == typeof(Answer<,>) || generic == typeof(Answers<,>) || generic == typeof(LateAnswer<,>);
        Type request = isAnswer ? message.GenericTypeArguments[0] : message;
        _readAnswer = isAnswer ? ServiceAnswers.ReaderFor(method.GetParameters()[0]) : null;
        Name = generic switch
        {
            _ when generic == typeof(Answer<,>) => AnswerName(request),
            _ when generic == typeof(Answers<,>) => AnswersName(request),
            _ when generic == typeof(LateAnswer<,>) => AnswerNames.LateAnswerName(TypeShape.NameOf(request)),
            _ => TypeShape.NameOf(message),
        };
        (Type? reply, _await) = Unwrap(method.ReturnType);
        _request = ValueCodec.Of(request, JsonRole.Request);
        Reply = reply is null ? null : ValueCodec.Of(reply, JsonRole.Reply);
        string? problem = method.ReturnType == typeof(void) && method.IsDefined(typeof(AsyncStateMachineAttribute)) ? "It is async void. Return a Task."
            : ReplyTypeOf(message) == reply ? _request.Problem ?? Reply?.Problem
            : ReplyTypeOf(message) is { } declared ? $"It must return {TypeShape.NameOf(declared)}, as its request declares."
            : $"It returns a reply, so {Name} must implement IRequest<{TypeShape.NameOf(reply!)}>.";
        if (problem is not null)
        {
            throw new NotSupportedException($"{method.Name}({Name}): {problem}");
        }
    }

    /// <summary>Describes a request whose handler only the nodes have.</summary>
    /// <exception cref="EntityException">The request or its reply cannot be JSON.</exception>
    public Handler(Type message)
    {
        Message = message;
        Name = TypeShape.NameOf(message);
        _request = ValueCodec.Of(message, JsonRole.Request);
        Reply = ReplyTypeOf(message) is { } reply ? ValueCodec.Of(reply, JsonRole.Reply) : null;
        if ((_request.Problem ?? Reply?.Problem) is { } problem)
        {
            throw new EntityException(EntityFailure.InvalidRequest, $"{Name} cannot be sent. {problem}");
        }
    }

    /// <summary>Describes the answer that a step of a process takes.</summary>
    /// <param name="asSingle">Whether to describe one of its <see cref="Answers{TRequest, TReply}"/>.</param>
    /// <exception cref="NotSupportedException">Its request cannot be JSON.</exception>
    public Handler(ParameterInfo answer, bool asSingle = false)
    {
        Message = asSingle ? typeof(Answer<,>).MakeGenericType(answer.ParameterType.GenericTypeArguments) : answer.ParameterType;
        Name = AnswerName(Message.GenericTypeArguments[0]);
        _readAnswer = ServiceAnswers.ReaderFor(answer, Message);
        _request = ValueCodec.Of(Message.GenericTypeArguments[0], JsonRole.Request);
        if (_request.Problem is { } problem)
        {
            throw new NotSupportedException($"{answer.Member.Name}({Name}): {problem}");
        }
    }

    /// <summary>Travels with each message, and is stored with timers.</summary>
    public string Name { get; init; }

    public MethodInfo? Method { get; }

    public bool HasMethod => _invoker is not null;

    public Type Message { get; }

    /// <summary>Whether its message, or the request that it answers, says that its work does no harm under a second key.</summary>
    public bool MayRunTwice => Request.IsDefined(typeof(MaySkipPeriodsAttribute), inherit: false);

    /// <summary>Whether its message, or the request that it answers, must not be dropped even if it has succeeded.</summary>
    public bool OutlastsErasure => Request.IsDefined(typeof(OutlastsErasureAttribute), inherit: false);

    private Type Request =>
        Message.Assembly == typeof(Answer<,>).Assembly && Message.GenericTypeArguments is [var request, ..] ? request : Message;

    public ValueCodec RequestCodec => _request;

    /// <summary>Null if it returns nothing.</summary>
    public ValueCodec? Reply { get; }

    public static string AnswerName(Type request) => AnswerNames.AnswerName(TypeShape.NameOf(request));

    public static string AnswersName(Type request) => $"Answers<{TypeShape.NameOf(request)}>";

    /// <summary>Null unless the type is an <see cref="IRequest{TReply}"/>.</summary>
    public static Type? ReplyTypeOf(Type request) =>
        Array.Find(request.GetInterfaces(), each => each.IsGenericType && each.GetGenericTypeDefinition() == typeof(IRequest<>))?.GenericTypeArguments[0];

    public Message Encode(object message) => _readAnswer is null
        ? new Message { Name = Name, Json = _request.Encode(message) }
        : throw new EntityException(EntityFailure.InvalidRequest, $"Only the outbox sends {Name}.");

    public object Decode(Message message) => _readAnswer is null ? _request.Decode(message.Json.Span)! : _readAnswer(message);

    /// <summary>It stays in the handler's synchronization context, so that no stray task runs while the reply is written.</summary>
    public async ValueTask<ByteString> InvokeAsync(Entity entity, object message)
    {
        object? reply = await _await!(_invoker!.Invoke(entity, message)).ConfigureAwait(true);
        return Reply?.Encode(reply) ?? ByteString.Empty;
    }

    private static (Type? Reply, Func<object?, ValueTask<object?>> Await) Unwrap(Type returned)
    {
        if (returned.IsGenericType && returned.GetGenericTypeDefinition() is var task && (task == typeof(Task<>) || task == typeof(ValueTask<>)))
        {
            MethodInfo generic = typeof(Handler).GetMethod(nameof(AwaitReplyAsync), BindingFlags.NonPublic | BindingFlags.Static)!;
            return (returned.GenericTypeArguments[0], generic.MakeGenericMethod(returned.GenericTypeArguments).CreateDelegate<Func<object?, ValueTask<object?>>>());
        }

        return returned == typeof(Task) || returned == typeof(ValueTask) ? (null, AwaitAsync) : (returned == typeof(void) ? null : returned, ValueTask.FromResult);
    }

    private static async ValueTask<object?> AwaitReplyAsync<T>(object? pending) =>
        await (pending is Task<T> task ? new(task) : (ValueTask<T>)pending!).ConfigureAwait(true);

    private static async ValueTask<object?> AwaitAsync(object? pending)
    {
        await (pending is Task task ? new(task) : (ValueTask)pending!).ConfigureAwait(true);
        return null;
    }
}
