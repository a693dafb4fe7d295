using ActorPhysics.Testing;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Emit;
using static ActorPhysics.Analyzers.Tests.Entities.EntityExample;

namespace ActorPhysics.Analyzers.Tests.Entities;

public sealed class MessageTests
{
    private const string TakesAnswer = "void Handle(Answer<Reserve, int> answer) { }";
    private const string TakesAnswers = "void Handle(Answers<Reserve, int> answers) { }";

    [Theory]
    [InlineData("""await entities.Get<Stock>("a").AskAsync([|new Charge(1)|]); await entities.Get<Stock>("a").AskAsync([|new Go()|]);""")]
    [InlineData("""await entities.Get<Stock>("a").AskAsync([|new Charge(1)|], context);""")]
    [InlineData("""await entities.Get<Stock>("a").AskAsync(http: context, request: [|new Go()|]);""")]
    [InlineData("""var stock = entities.Get<Stock>("a"); var same = stock; Go go = new(); await same.AskAsync([|go|]);""")]
    [InlineData("""await entities.TransactAsync(transaction => transaction.Get<Stock>("a").AskAsync([|new Go()|]));""")]
    [InlineData("await new EntityTester<Stock, Data>().AskAsync([|new Charge(1)|]);")]
    [InlineData("""await new EntityTester<Stock, Data>().AnswerAsync([|new Answer<Charge, string>(new(1), "")|]);""")]
    public Task A_request_that_the_entity_does_not_handle_is_reported(string statements) => VerifyAsync("AP0103", Calling(statements));

    [Theory]
    [InlineData("""await entities.Get<Stock>("a").AskAsync(new Reserve(1)); await entities.Get<Stock>("a").AskAsync(new Restock(1), context);""")]
    [InlineData("""object any = new Go(); await entities.Get<Stock>("a").AskAsync(any);""")]
    [InlineData("""IRequest<int> any = null!; await entities.Get<Stock>("a").AskAsync(any);""")]
    [InlineData("""Task AskAsync<T>(T any) where T : Go => entities.Get<Stock>("a").AskAsync(any);""")]
    [InlineData("""Task AskAsync<T>() where T : Stock => entities.Get<T>("a").AskAsync(new Go());""")]
    [InlineData("""var stock = entities.Get<Stock>("a"); stock = null!; await stock.AskAsync(new Go());""")]
    [InlineData("""var stock = entities.Get<Stock>("a"); (stock, _) = (null!, 1); await stock.AskAsync(new Go());""")]
    [InlineData("""var stock = entities.Get<Stock>("a"); Interlocked.Exchange(ref stock, null!); await stock.AskAsync(new Go());""")]
    public Task A_request_that_may_be_handled_is_accepted(string statements) => VerifyAsync("AP0103", Calling(statements));

    [Theory]
    [InlineData("""Send<Stock>("a", [|new Tick()|]); Send<Stock>("a", new Restock(1)); Send<Stock>("a", [|go|]);""")]
    [InlineData("""SetTimer("t", TimeSpan.Zero, [|new Tick()|]); base.SetTimer("t", TimeSpan.Zero, [|new Restock(1)|]);""")]
    [InlineData("""SetTimerAt("t", Now, [|new Tick()|]); SetTimerAt("t", Now, go);""")]
    [InlineData("""SetCronTimer("t", "* * * * *", "UTC", [|"tick"|]); SetCronTimer("t", "* * * * *", "UTC", new Go());""")]
    public Task A_message_or_timer_without_a_handler_is_reported(string statements) => VerifyAsync("AP0103", Handling(statements));

    [Fact]
    public Task Only_the_exact_class_of_a_message_is_handled() => VerifyAsync("AP0103", Handling(
        """
        Tick some = new Late(); Send<E>("a", some); Send<E>("a", [|new Tick()|]); Send<E>("a", [|new GoOn()|]);
        int? number = 1; Send<E>("a", number); Send<E>("a", (Go)new Wrapped());
        """,
        """
        record Late : Tick; record GoOn : Go; void Handle(Late late) { } void Handle(int number) { }
        record Wrapped { public static implicit operator Go(Wrapped _) => new(); }
        """));

    [Fact]
    public Task A_base_class_may_rely_on_the_handlers_of_its_subclasses() => VerifyAsync("AP0103", """
        public abstract class Abstract : Entity<Data> { protected void Handle(Go go) => SetTimerAt("t", Now, new Restock(1)); }
        public class Concrete : Abstract { void Handle(Hidden _) { SetTimerAt("t", Now, new Tick()); Call("cards", new Charge(1)); } }
        public class Leaf : Concrete
        {
            void Handle(Tick _) { Send<Leaf>("a", new Go()); Send<Leaf>("a", [|new Hidden()|]); Send<Concrete>("a", [|new Tick()|]); }
            void Handle(Answer<Charge, string> _) { }
        }
        record Hidden;
        """);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task An_entity_of_another_assembly_may_have_private_handlers(bool isReferenceAssembly)
    {
        const string Caller = """
            using ActorPhysics.Entities;

            record Local;
            class Caller(EntityClient entities)
            {
                Task Private() => entities.Get<Stock>("a").AskAsync(new Reserve(1));
                Task Unknown() => entities.Get<Stock>("a").AskAsync([|new Local()|]);
            }
            """;
        using var image = new MemoryStream();
        var options = new EmitOptions(metadataOnly: isReferenceAssembly, includePrivateMembers: !isReferenceAssembly);
        Assert.True(Compile().WithAssemblyName("Shop").Emit(image, options: options).Success);
        Compilation caller = MachineSource.Compile(Marks.Remove(Caller)).AddReferences(MetadataReference.CreateFromImage(image.ToArray()));
        return VerifyAsync("AP0103", caller, Caller);
    }

    [Fact]
    public async Task Top_level_statements_are_checked()
    {
        const string Program = """
            EntityClient entities = null!;
            var stock = entities.Get<Stock>("a");
            Func<Go, Task> endpoint = go => stock.AskAsync([|go|]);
            """;
        Compilation compilation = Compile(Program);
        await VerifyAsync("AP0103", compilation.WithOptions(compilation.Options.WithOutputKind(OutputKind.ConsoleApplication)), Program);
    }

    [Theory]
    [InlineData("""this.Ask<E>("a", [|new Reserve(1)|], TimeSpan.Zero);""")]
    [InlineData("""this.AskAll<E, Reserve>([|new[] { ("a", new Reserve(1)) }|], TimeSpan.Zero);""")]
    public Task An_entity_that_is_asked_must_handle_the_request(string statements) =>
        VerifyAsync("AP0103", Handling(statements, TakesAnswer + TakesAnswers));

    [Theory]
    [InlineData("""Call("cards", [|new Charge(1)|]); Call("cards", [|new Charge(2)|], new CallOptions());""", TakesAnswer)]
    [InlineData("""this.Ask<Stock>("a", [|new Reserve(1)|], TimeSpan.Zero);""", TakesAnswers)]
    [InlineData("""this.AskAll<Stock, Reserve>([|new[] { ("a", new Reserve(1)) }|], TimeSpan.Zero);""", TakesAnswer)]
    [InlineData("""this.Ask<Stock>("a", [|new Restock(1)|], TimeSpan.Zero);""", "")]
    [InlineData("""this.AskAll<Stock, Restock>([|new[] { ("a", new Restock(1)) }|], TimeSpan.Zero);""", "")]
    public Task A_request_whose_answer_cannot_be_taken_is_reported(string statements, string members) =>
        VerifyAsync("AP0104", Handling(statements, members));

    [Theory]
    [InlineData("""Call("mail", new Tick()); Call("cards", new Charge(1));""", "void Handle(Answer<Charge, string?> answer) { }")]
    [InlineData("""Charge some = null!; Call("cards", some);""", "record Big() : Charge(9); void Handle(Answer<Big, string> answer) { }")]
    [InlineData("""IRequest<string> any = null!; Call("cards", any); this.Ask<Stock>("a", any, TimeSpan.Zero);""", "")]
    [InlineData("""this.Ask<Stock>("a", new Reserve(1), TimeSpan.Zero); this.Record(new Tick()); this.Erase();""", TakesAnswer)]
    [InlineData("""this.AskAll<Stock, Reserve>([("a", new Reserve(1))], TimeSpan.Zero);""", TakesAnswers)]
    public Task A_request_whose_answer_may_be_taken_is_accepted(string statements, string members) =>
        VerifyAsync("AP0104", Handling(statements, members));
}
