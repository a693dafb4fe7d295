using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Clients;
using ActorPhysics.Akka.Ordering;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Machines;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Machines;

/// <summary>A machine class that dependency injection constructs. C# cannot infer its four message types from the class, so reflection does.</summary>
internal abstract class MachineRegistration
{
    public JsonSerializerContext? Json { get; set; }

    /// <exception cref="ArgumentException">The class is no state machine, or cannot be sharded.</exception>
    public static MachineRegistration Of<TMachine>(string name, bool isSpace, int version)
    {
        for (Type? type = typeof(TMachine).IsAbstract ? null : typeof(TMachine); type is not null; type = type.BaseType)
        {
            if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(StateMachine<,,,>))
            {
                Type[] messages = type.GetGenericArguments();
                return !isSpace || typeof(TMachine).IsAssignableTo(typeof(IPartitioned<,>).MakeGenericType(messages[0], messages[2]))
                    ? (MachineRegistration)Activator.CreateInstance(typeof(Typed<,,,,>).MakeGenericType([typeof(TMachine), .. messages]), name, isSpace, version)!
                    : throw new ArgumentException($"{typeof(TMachine).Name} must implement IPartitioned to run in space '{name}'.", nameof(name));
            }
        }

        throw new ArgumentException($"{typeof(TMachine).Name} must be a concrete StateMachine<TCommand, TResult, TQuery, TAnswer> to run as '{name}'.", nameof(name));
    }

    public abstract void AddTo(StateMachineRegistry machines, IServiceProvider services);

    public abstract Task RegisterActorAsync(ActorSystem system, IActorRegistry registry, IServiceProvider services);

    private sealed class Typed<TMachine, TCommand, TResult, TQuery, TAnswer>(string name, bool isSpace, int version) : MachineRegistration
        where TMachine : StateMachine<TCommand, TResult, TQuery, TAnswer>
    {
        public override void AddTo(StateMachineRegistry machines, IServiceProvider services)
        {
            // Every replica needs an instance of its own, so the class itself is never resolved. A factory without services keeps snapshot verification on.
            Func<TMachine> create = typeof(TMachine).GetConstructors().All(constructor => constructor.GetParameters().Length == 0)
                ? Activator.CreateInstance<TMachine>
                : () => ActivatorUtilities.CreateInstance<TMachine>(services);

            // A missing service fails the start, not a replica that arrives later.
            (create() as IDisposable)?.Dispose();
            machines.Add<TCommand, TResult, TQuery, TAnswer>(name, create, Json, version);
        }

        public override async Task RegisterActorAsync(ActorSystem system, IActorRegistry registry, IServiceProvider services)
        {
            PhysicsNode physics = system.GetActorPhysics();
            IActorRef target = await (isSpace ? physics.SpaceAsync(name) : physics.GroupAsync(name)).ConfigureAwait(false);
            (SystemClient client, GroupId group) = (physics.SystemClient, isSpace ? default : physics.SettingOf(name).Id);
            MachineKeys<TCommand, TQuery>? keys = isSpace ? MachineKeys<TCommand, TQuery>.Of(ActivatorUtilities.CreateInstance<TMachine>(services), name) : null;
            var codecs = (StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>?)Json ?? StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>.Json;
            var letters = new MachineLetters<TCommand, TResult, TQuery, TAnswer>(client, target, group, keys, codecs);
            Props props = OrderedActor.PropsOf(physics.Stop.Backlogs, letters);
            registry.Register<TMachine>(system.ActorOf(props, $"actorphysics-machine-{Uri.EscapeDataString(name)}"));
        }
    }
}
