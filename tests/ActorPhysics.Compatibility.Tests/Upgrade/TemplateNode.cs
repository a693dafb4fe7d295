using System.Globalization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Compatibility.Tests.Service;
using ActorPhysics.Entities;
using Akka.Actor;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>A <see cref="LoadedNode"/> with the template's settings, and the calls on its customers. Compiles against the release too.</summary>
internal static class TemplateNode
{
    // All three processes have one working folder.
    private static readonly SalesReport Report = new(".");

    public static Action<ActorPhysicsOptions> With(Action<StateMachineRegistry> register) => physics => physics
        .AddGroup("left", "tally")
        .AddGroup("right", "tally")
        .ConfigureMachines((machines, _) => register(machines))
        .ConfigureMachines((machines, _) => EntityNode.Register(machines))
        .ConfigureEffects((effects, _) => EntityNode.AddServices(effects));

    public static async Task<(TransactionClient, object, Func<Task>)> StartAsync(string settings, Action<StateMachineRegistry> register)
    {
        WebApplicationBuilder builder = TemplateService.CreateBuilder(settings.Split('\n'), With(register));
        builder.Services.AddSqlProjection(Customer.TypeName, SalesReport.Name, Report.Projection);
        TemplateService service = await TemplateService.StartAsync(builder);
        PhysicsNode node = service.Services.GetRequiredService<ActorSystem>().GetActorPhysics();
        return (node.Transactions, node, () => service.DisposeAsync().AsTask());
    }

    public static async Task<string> CallAsync(EntityClient entities, string[] words) => words switch
    {
        ["join", string id] => await JoinAsync(entities.Get<Customer>(id)),
        ["buy", string number] => await BuyAsync(entities, int.Parse(number, CultureInfo.InvariantCulture)),
        ["find", string total] => await FindAsync(entities.States<CustomerState>(), long.Parse(total, CultureInfo.InvariantCulture)),
        ["list"] => await ListAsync(entities.States<CustomerState>()),
        ["archive"] => await ArchiveAsync(entities),
        ["settle", string rounds] => await SettleAsync(entities, int.Parse(rounds, CultureInfo.InvariantCulture)),
        _ => throw new ArgumentException($"no such call: {string.Join(' ', words)}", nameof(words)),
    };

    /// <summary>Anna's items and events, and the number of answers, once each round's has come.</summary>
    public static async Task<string> DescribeAsync(EntityClient entities, int rounds)
    {
        CustomerState asker = await entities.States<CustomerState>().WaitUntilAsync("asker", state => state.Answers.Count >= rounds);
        List<int> events = await entities.Events<Bought>(Customer.TypeName).HistoryAsync("anna").Select(each => each.Value!.Cents).ToListAsync();
        string items = await entities.Get<Customer>("anna").AskAsync(new ListItems());
        return $"{items}, events {string.Join(',', events)}, {asker.Answers.Count(answer => answer == "ben 0")} answers";
    }

    private static async Task<string> JoinAsync(EntityRef customer)
    {
        try
        {
            await customer.AskAsync(new Join("Oslo", "anna@example.com"));
            return "joined";
        }
        catch (RefusedException)
        {
            return "taken";
        }
    }

    private static async Task<string> BuyAsync(EntityClient entities, int number)
    {
        using IDisposable tenant = RequestValues.Set("tenant", "acme");
        await entities.Get<Customer>("asker").AskAsync(new Survey(["ben"]), $"survey-{number}");
        return $"{await Purchase.MakeAsync(entities, number)}";
    }

    private static async Task<string> FindAsync(EntityStates<CustomerState> customers, long total) =>
        string.Join(' ', (await customers.Where(each => each.City == "Oslo" && each.Total == total).ReadAsync()).Items.Keys);

    private static async Task<string> ListAsync(EntityStates<CustomerState> customers) =>
        string.Join(' ', (await customers.ListAsync("ann")).Items.Keys);

    private static async Task<string> SettleAsync(EntityClient entities, int rounds) =>
        $"{await DescribeAsync(entities, rounds)}, report {await Report.ReadThroughAsync("anna", rounds)}";

    private static async Task<string> ArchiveAsync(EntityClient entities)
    {
        await TemplateService.WaitForArchiveAsync(entities, ".");
        return "archived";
    }
}
