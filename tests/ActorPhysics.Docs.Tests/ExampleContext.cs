// The namespaces, variables and types that the manual's examples take for granted. ExampleTests compiles this file with each example; nothing runs it.
global using System.Collections.Immutable;
global using ActorPhysics.Actors.StateMachines;
global using ActorPhysics.Akka;
global using ActorPhysics.Akka.Configuration;
global using ActorPhysics.Akka.Messages;
global using ActorPhysics.Client;
global using ActorPhysics.Client.Control;
global using ActorPhysics.Client.Membership;
global using ActorPhysics.Client.Spaces;
global using ActorPhysics.Client.Transactions;
global using ActorPhysics.Core.Coordinates;
global using ActorPhysics.Core.Space;
global using ActorPhysics.Effects;
global using ActorPhysics.Entities;
global using ActorPhysics.Http;
global using ActorPhysics.Protocol.Outbox;
global using ActorPhysics.Receivers;
global using ActorPhysics.Receivers.AspNetCore;
global using ActorPhysics.Simulation.Plans;
global using ActorPhysics.Simulation.TestKit;
global using Akka.Actor;
global using Akka.Configuration;
global using Akka.Hosting;
global using Examples;
global using Npgsql;
global using Xunit;
global using static Examples.Given;

namespace Examples;

static class Given
{
    public static WebApplicationBuilder builder;
    public static WebApplication app;
    public static ILoggerFactory loggers;
    public static AkkaConfigurationBuilder akka;
    public static ActorSystem system;
    public static Config config;
    public static IActorRef self;
    public static PhysicsNode physics;
    public static ActorPhysics.Hosting.Nodes.Node node;
    public static ActorPhysics.Hosting.Configuration.NodeOptions options;
    public static ActorPhysicsClient client;
    public static StateMachineRegistry machines;
    public static EntityClient entities;
    public static StrongWrite write;
    public static SimulationTest<Increment, long, Total, long> test;
    public static HttpClient http;
    public static Uri address;
    public static byte[] from, to, withdraw, deposit;
    public static string connection, podIp;
    public static int podIndex;
}

record Payout;
record Command;
record Freeze : Command;
record Withdraw : Command;
record CloseAccount : Command;
record Result;
record Query;

class BankBase : Machine<Command, Result, Query, Balance>
{
    protected ImmutableSortedDictionary<string, long> _accounts;
    protected extern Result Apply(Command command, long fee = 0);
}

record Increment(long By);
record Total;
class Counter : Machine<Increment, long, Total, long>;

// Aspire's SDK generates these.
static class Projects
{
    public class Bank : Web;

    public class Web : Aspire.Hosting.IProjectMetadata
    {
        public string ProjectPath => "";
    }
}

// Source generators do not run here.
static class CounterJson
{
    public static System.Text.Json.Serialization.JsonSerializerContext Default;
}

class Machine<TCommand, TResult, TQuery, TAnswer> : StateMachine<TCommand, TResult, TQuery, TAnswer>
{
    public extern override TResult Apply(in ApplyContext context, TCommand command);
    public extern override TAnswer Query(TQuery query);
    public extern override IStateCapture Capture();
    public extern override void Restore(Stream snapshot);
}
