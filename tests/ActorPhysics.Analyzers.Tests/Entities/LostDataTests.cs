using static ActorPhysics.Analyzers.Tests.Entities.EntityExample;

namespace ActorPhysics.Analyzers.Tests.Entities;

public sealed class LostDataTests
{
    private const string Count = "Task<int> Count() => Task.FromResult(1);";

    [Theory]
    [InlineData("""
        app.MapPost("/", (EntityClient e) => e.Get<Stock>([|Guid.NewGuid()|].ToString()).AskAsync(new Restock(1)));
        """)]
    [InlineData("""
        app.MapPost("/", (EntityClient e) => { var id = [|Guid.CreateVersion7()|]; string key = $"a:{id}";
        return e.Get("stock", key); });
        """)]
    [InlineData("""
        app.MapPost("/", Create); static void Create(EntityClient e) => e.Get<Stock>($"{[|Guid.NewGuid()|]}");
        """)]
    [InlineData("""
        app.MapPut("/", (EntityClient e) => e.TransactAsync(t =>
        t.Get<Stock>($"{[|Guid.NewGuid()|]}").AskAsync(new Restock(1))));
        """)]
    [InlineData("""
        await entities.Events<Go>("a").ConsumeAsync("b", (_, _) =>
        entities.Get<Stock>($"{[|Guid.NewGuid()|]}").AskAsync(new Restock(1)));
        """)]
    [InlineData("""
        app.MapPost("/", (EntityClient e, HttpContext c) =>
        e.Get<Stock>($"{c.RepeatableId()}").AskAsync(new Restock(1)));
        """)]
    [InlineData("""await entities.Get<Stock>(Guid.NewGuid().ToString()).AskAsync(new Restock(1));""")]
    public Task A_new_Guid_is_no_id_in_work_that_is_repeated(string statements) => VerifyAsync(
        "AP0109", "using Microsoft.AspNetCore.Builder;\n" + Calling(statements, "WebApplication app = null!;"));

    [Theory]
    [InlineData("await Task.WhenAll(State.Items.Select(async _ => [|State.Count += await Count()|]));")]
    [InlineData("await Task.WhenAll(State.Items.Select(async _ => [|State.Count = State.Count + await Count()|]));")]
    [InlineData("await Task.WhenAll(State.Items.Select(async _ => State.Count = await Count() + State.Count));")]
    [InlineData("State.Count += (await Task.WhenAll(Count(), Count())).Sum();")]
    [InlineData("State.Count += await Count();")]
    public Task A_read_before_an_await_is_reported_only_beside_other_tasks(string statements) =>
        VerifyAsync("AP0110", Handling(statements, Count));

    [Theory]
    [InlineData("public SortedSet<string> Tags { get; } = [|[]|];")]
    [InlineData("""
        public List<Part> Parts = []; public class Part { public SortedDictionary<string, int> Sums = [|new()|]; }
        """)]
    [InlineData("private readonly Lazy<List<int>> [|_lines|] = new(() => []);")]
    [InlineData("""
        public SortedSet<string> Tags { get; } = new(StringComparer.Ordinal); public SortedSet<int> Numbers = [];
        """)]
    [InlineData("""
        private readonly Lazy<string> _text = new(() => ""); private readonly Lazy<List<int>> _cache = new(() => []);
        """)]
    public Task A_member_of_a_state_that_would_lose_data_is_reported(string members) => VerifyAsync(
        "AP0111",
        $$"""public class Kept { {{members}} } public class Keeper : Entity<Kept> { public void Handle(Go _) { } }""");
}
