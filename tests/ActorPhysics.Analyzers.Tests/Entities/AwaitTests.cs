using static ActorPhysics.Analyzers.Tests.Entities.EntityExample;

namespace ActorPhysics.Analyzers.Tests.Entities;

public sealed class AwaitTests
{
    private const string Members = "Task Work() => Task.CompletedTask; ValueTask<int> Count() => new(1); async void Fire() => await Work();";

    [Theory]
    [InlineData("[|Work()|]; _ = [|Count()|]; [|Task.Run(() => 1)|];")]
    [InlineData("[|Work().ConfigureAwait(false)|];")]
    [InlineData("Task forgotten = [|Work()|];")]
    [InlineData("Func<Task>? work = Work; [|work()|]; work?[|.Invoke()|];")]
    [InlineData("new List<int>().ForEach([|async each => await Work()|]);")]
    [InlineData("new List<int>().ForEach(each => [|Work()|]);")]
    [InlineData("[|Fire()|];")]
    public async Task A_dropped_task_is_reported_in_a_handler_and_in_a_transaction(string statements)
    {
        await VerifyAsync("AP0107", Handling(statements, Members));
        await VerifyAsync("AP0107", Transacting(statements, Members));
        await VerifyAsync("AP0107", Calling(Marks.Remove(statements), Members));
    }

    [Theory]
    [InlineData("await Work(); _ = await Count(); await Work().ConfigureAwait(false); Work().Wait();")]
    [InlineData("Task first = Work(); var second = Count(); await Task.WhenAny(first, second.AsTask());")]
    [InlineData("await Task.WhenAll(new List<int>().Select(async each => await Work())); await Task.Run(() => Work());")]
    [InlineData("Queue<Task> tasks = new(); tasks.Enqueue(Work()); await tasks.Peek(); tasks.Dequeue();")]
    [InlineData("Task work = Work(); _ = work.ContinueWith(done => 1); await work;")]
    public async Task A_task_that_may_be_awaited_is_accepted(string statements)
    {
        await VerifyAsync("AP0107", Handling(statements, Members));
        await VerifyAsync("AP0107", Transacting(statements, Members));
    }

    [Fact]
    public Task A_handler_must_return_its_task() => VerifyAsync("AP0107", Entity(
        "void Handle(Tick tick) => [|Task.Delay(1)|]; Task Handle(Restock restock) => Task.Delay(2);"));

    [Fact]
    public Task A_transaction_must_await_its_calls() =>
        VerifyAsync("AP0107", Transacting("""_ = [|transaction.Get<Stock>("a").AskAsync(new Reserve(1))|];"""));
}
