using System.ComponentModel.Design;
using System.Reflection;
using System.Reflection.Emit;
using ActorPhysics.Entities.Events;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Tests.Positions;

public enum Place
{
    State,
    ProcessState,
    MapItem,
    ListItem,
    Request,
    OptionalInRequest,
    Reply,
    Timer,
    Event,
    TransactionResult,
    AnswerOfEntity,
    AnswerOfFunction,
    CallOfFunction,

    /// <summary>A web service answers with the body that it got.</summary>
    WebService,
}

public sealed record Put(Place Place);

public sealed record Fetch<T> : IRequest<T>;

public sealed record Carry<T>(T? Value);

public sealed record Offer<T>(T? Value = default);

public class Happened<T>
{
    public T? Value { get; set; }
}

public sealed class CarrierState<T> : ProcessState
{
    public T? Value { get; set; }
}

/// <summary>Passes values between the test and a handler, past the serializer.</summary>
public sealed class Hatch
{
    public object? Given { get; init; }

    public object? Received { get; set; } = "no handler ran";
}

public sealed class Carrier<T>(Hatch hatch) : Process<CarrierState<T>>
    where T : notnull
{
    private DurableMap<T> Map => MapOf<T>("map");

    private DurableList<T> List => ListOf<T>("list");

    private T Given => (T)hatch.Given!;

    public void Handle(Put put)
    {
        Action store = put.Place switch
        {
            Place.MapItem => () => Map.Set("key", Given),
            Place.ListItem => () => List.Add(Given),
            Place.Timer => () => SetTimer("timer", TimeSpan.Zero, new Carry<T>(Given)),
            _ => () => MoveTo(Keep),
        };
        store();
    }

    public T Handle(Fetch<T> _) => Given;

    public void Handle(Carry<T> carry) => hatch.Received = carry.Value;

    public void Handle(Offer<T> offer) => hatch.Received = offer.Value;

    public void Handle(Answer<Fetch<T>, T> answer) => hatch.Received = Places.ReplyOf(answer);

    private Step Keep()
    {
        State.Value = Given;
        return After(TimeSpan.FromSeconds(1), Tell);
    }

    private Step Tell()
    {
        hatch.Received = State.Value;
        return End();
    }
}

/// <summary>Takes a value through a place, and returns what comes back.</summary>
internal static class Places
{
    private static readonly ModuleBuilder Events =
        AssemblyBuilder.DefineDynamicAssembly(new AssemblyName("Events"), AssemblyBuilderAccess.Run).DefineDynamicModule("Events");

    public static T? ReplyOf<T>(Answer<Fetch<T>, T> answer) =>
        answer.Failure is null ? answer.Reply : throw new EntityException(EntityFailure.NotStorable, answer.Failure);

    public static object? Pass<T>(Place place, T value)
        where T : notnull => place switch
        {
            Place.State => Stored.Read<Open<T>>(Stored.After<Open<T>>(state => state.Value = value, "{}")).Value,
            Place.Event => ThroughEvent(value),
            Place.TransactionResult => ThroughResult(ValueCodec.Of(typeof(T), JsonRole.Reply), value),
            Place.CallOfFunction => ((Carry<T>)ServiceRequests.Read(typeof(Carry<T>), CallWith(value).Json.Memory)).Value,
            Place.WebService => ThroughWebService(value),
            _ => ThroughEntity(place, value),
        };

    private static object? ThroughEntity<T>(Place place, T value)
        where T : notnull
    {
        var hatch = new Hatch { Given = value };
        using var services = new ServiceContainer();
        services.AddService(typeof(Hatch), hatch);
        var entity = new EntityTester<Carrier<T>, CarrierState<T>>(services: services);
        Task call = place switch
        {
            Place.Request => entity.AskAsync(new Carry<T>(value)),
            Place.OptionalInRequest => entity.AskAsync(new Offer<T>(value)),
            Place.Reply => entity.AskAsync(new Fetch<T>()),
            Place.AnswerOfEntity => entity.AnswerAsync(new Answer<Fetch<T>, T>(new(), value) { From = "other" }),
            Place.AnswerOfFunction => entity.AnswerAsync(new Answer<Fetch<T>, T>(new(), value)),
            _ => entity.AskAsync(new Put(place)),
        };
        call.GetAwaiter().GetResult();
        entity.AdvanceAsync(TimeSpan.FromMinutes(1)).GetAwaiter().GetResult();
        return place switch
        {
            Place.Reply => ((Task<T>)call).Result,
            Place.MapItem => entity.MapOf<T>("map")["key"],
            Place.ListItem => entity.ListOf<T>("list")[0],
            _ => hatch.Received,
        };
    }

    private static object? ThroughResult(ValueCodec codec, object? value) => new CallReply { Json = codec.Encode(value) }.Unwrap(codec);

    private static T? ThroughEvent<T>(T value)
    {
        // An event's class cannot be generic.
        string name = $"Event{typeof(T).TypeHandle.Value}";
        Type type = Events.GetType(name) ?? Events.DefineType(name, TypeAttributes.Public, typeof(Happened<T>)).CreateType();
        var happened = (Happened<T>)Activator.CreateInstance(type)!;
        happened.Value = value;
        return ((Happened<T>)EventCodec.Decode(type, EventCodec.Encode(happened))).Value;
    }

    private static Message CallWith<T>(T value) => ServiceRequests.ToMessage("call", new Carry<T>(value));

    private static T? ThroughWebService<T>(T value)
    {
        Message call = CallWith(value);
        Message echo = ServiceRequests.ToMessage("answer", new Fetch<Carry<T>>());
        echo.Answer = ServiceAnswers.Encode(DeliveryResult.Delivered with { Status = 200, Answer = (call.Answer?.Body ?? call.Json).Memory });
        return ReplyOf(ServiceAnswers.Decode<Fetch<Carry<T>>, Carry<T>>(echo, mayBeNull: false))!.Value;
    }
}
