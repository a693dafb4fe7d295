using System.Globalization;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Nodes;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>Makes the calls that <c>EntityLoad</c> asks of a <see cref="LoadedNode"/>. Compiles against the release too.</summary>
internal static class EntityNode
{
    public static void Register(StateMachineRegistry machines) => EntityContents.Register(machines.AddEntity<Counter>("counter"));

    public static EffectDeliverers AddServices(EffectDeliverers effects) =>
        effects.AddService<Bill, int>("billing", (bill, _, _) => Task.FromResult(bill.Number));

    public static EntityClient ClientOf(object node) => node is Node standalone ? standalone.Entities : ((PhysicsNode)node).Entities;

    /// <summary>Makes the calls at once. Returns their results as JSON, which no encoding of the console can change.</summary>
    public static async Task<string> AnswerAsync(EntityClient entities, string[] calls) =>
        JsonSerializer.Serialize(await Task.WhenAll(calls.Select(call => CallAsync(entities, call.Split(' ')))));

    private static async Task<string?> CallAsync(EntityClient entities, string[] words) => words switch
    {
        ["count", string id, string key] => $"{await entities.Get<Counter>(id).AskAsync(new Count(), key)}",
        ["transact", string id, string key] => $"{await entities.TransactAsync(key, new Count(), all => all.Get<Counter>(id).AskAsync(new Count()))}",
        ["visit", string kind] => await KindOf(kind).VisitAsync(entities, "one"),
        ["read", string kind] => await KindOf(kind).ReadAsync(entities, "one"),
        ["find", string value] => await FindAsync(entities.States<CounterState>(), int.Parse(value, CultureInfo.InvariantCulture)),
        ["settle", string id] => await SettleAsync(entities.States<CounterState>(), id),
#if !BEFORE_ASPNETCORE
        ["customers", .. var call] => await TemplateNode.CallAsync(entities, call),
#endif
        _ => throw new ArgumentException($"no such call: {string.Join(' ', words)}", nameof(words)),
    };

    private static SpecimenKind KindOf(string name) => SpecimenKind.All.Single(kind => kind.Name == name);

    private static async Task<string> FindAsync(EntityStates<CounterState> counters, int value) =>
        string.Join(' ', (await counters.FindAsync(state => state.Value, value)).Items.Keys);

    private static async Task<string> SettleAsync(EntityStates<CounterState> counters, string id) =>
        (await counters.WatchAsync(id).FirstAsync(change => change.State!.IsSettled())).State!.Describe();
}
