using static ActorPhysics.Analyzers.Tests.Entities.EntityExample;

namespace ActorPhysics.Analyzers.Tests.Entities;

public sealed class HandlerTests
{
    [Theory]
    [InlineData("public void [|Handel|](Tick tick) { }")]
    [InlineData("void [|handle|](Tick tick) { }")]
    [InlineData("public void [|Handler|](Tick tick) { } public void [|Hanle|](Restock restock) { }")]
    [InlineData("public async Task [|HandleAsnyc|](Tick tick) { } public async Task [|HandelAsync|](Restock restock) { }")]
    [InlineData("public void [|HandleTick|](Tick tick) { }")]
    [InlineData("public Task<int> [|Reserve|](Reserve reserve) => Task.FromResult(1);")]
    public Task A_misnamed_handler_is_reported(string members) => VerifyAsync("AP0101", Entity(members));

    [Theory]
    [InlineData("public void Handle(Restock _) => HandleTick(new Tick()); void HandleTick(Tick tick) { }")]
    [InlineData("public void Handle(Restock _) => new List<Tick>().ForEach(Handler); void Handler(Tick tick) { }")]
    [InlineData("public void HandleGo(Go go) { }")]
    [InlineData("public void Handled(string id) { } public void Bundle(Tick tick) { }")]
    [InlineData("public bool IsValid(Reserve reserve) => true; public static int Price(Reserve reserve) => 1;")]
    [InlineData("protected void HandleTick(Tick tick) { } public virtual int Price(Reserve reserve) => 1;")]
    public Task A_helper_is_not_taken_for_a_handler(string members) => VerifyAsync("AP0101", Entity(members));

    [Fact]
    public Task A_private_method_of_a_base_class_is_no_handler() => VerifyAsync("AP0101", """
        public abstract class Base : Entity<Data>
        {
            void [|Handle|](Tick tick) { }
            protected void Handle(Go go) => Handle(1, 2);
            void Handle(int helper, int other) { }
        }
        """);

    [Theory]
    [InlineData("public void [|Handle|]() { }")]
    [InlineData("public Task [|HandleAsync|](Tick tick, CancellationToken cancellation) => Task.CompletedTask;")]
    [InlineData("public void [|Handle|](in Tick tick) { }")]
    [InlineData("public void [|Handle|]<T>(T message) { }")]
    [InlineData("public abstract record Event; void [|Handle|](Event happened) { } public int [|Handle|](IRequest<int> request) => 1;")]
    [InlineData("public async void [|Handle|](Tick tick) => await Task.Yield();")]
    [InlineData("public long [|Handle|](Reserve reserve) => 1; public Task [|Handle|](Charge charge) => Task.CompletedTask;")]
    [InlineData("public int [|Handle|](Tick tick) => 1; public ValueTask<int> [|Handle|](Restock restock) => new(1);")]
    [InlineData("public Task [|HandleAsync|](Go again) => Task.CompletedTask;")]
    public Task A_handler_that_the_runtime_refuses_is_reported(string members) => VerifyAsync("AP0102", Entity(members));

    [Theory]
    [InlineData("static int Handle(Reserve reserve) => 1; internal ValueTask<string?> HandleAsync(Charge charge) => default;")]
    [InlineData("public ValueTask Handle(Tick tick) => default; public void Handle(Answer<Charge, string> answer) { }")]
    [InlineData("public record Pair : IRequest<(int A, int B)>; public (int, int) Handle(Pair pair) => (1, 2);")]
    [InlineData("public record More() : Reserve(1); public int Handle(More more) => 1;")]
    public Task A_correct_handler_is_accepted(string members) => VerifyAsync("AP0102", Entity(members));

    [Fact]
    public Task Generic_bases_overrides_and_other_classes_are_accepted() => VerifyAsync("AP0102", """
        public abstract class Base<TRequest, TReply> : Entity<Data> { public virtual TReply Handle(TRequest request) => default!; }
        public class Derived : Base<Reserve, int> { public override int Handle(Reserve request) => 1; }
        public class Plain { int _count; public async void Handle(Go go, int more) { } public void Handel(Go go) { } }
        """);
}
