using static ActorPhysics.Analyzers.Tests.Entities.EntityExample;

namespace ActorPhysics.Analyzers.Tests.Entities;

public sealed class StepTests
{
    [Theory]
    [InlineData("AP0108", """return Call("cards", new Charge(1), then: Charged).Or(When(IsDone, Done));""")]
    [InlineData("AP0108", """return Call("cards", new Charge(1), then: [|Done|]);""")]
    [InlineData("AP0108", """return Ask<Stock>("a", new Reserve(1), then: [|Charged|]);""")]
    [InlineData("AP0108", "return When([|() => true|], then: Done);")]
    [InlineData("AP0108", "[|GoTo(Done)|]; return End();")]
    [InlineData("AP0108", "[|MoveTo(Done)|]; return End();")]
    [InlineData("AP0108", """return CallAll("cards", [new Charge(1)], then: AllCharged).Or(Run<P>(new Charge(1), then: Charged));""")]
    [InlineData("AP0108", """return CallAll("cards", [new Charge(1)], then: [|Charged|]);""")]
    [InlineData("AP0108", "return RunAll<P>(Charges, then: Done, each: Keep);")]
    [InlineData("AP0108", "return RunAll<P>(Charges, then: [|AllCharged|], each: [|Charged|]);")]
    [InlineData("AP0108", "return [|Run<Stock>(new Charge(1), then: Charged)|];")]
    [InlineData("AP0108", "[|EndWith(1)|]; return End();")]
    [InlineData("AP0103", """return Ask<Stock>("a", [|new Charge(1)|], then: Charged);""")]
    [InlineData("AP0104", """Call("cards", [|new Charge(1)|]); return End();""")]
    [InlineData("AP0107", "[|Task.Delay(1)|]; return End();")]
    public Task A_step_is_checked(string rule, string statements) => VerifyAsync(rule, $$"""
        using ActorPhysics.Entities.Processes;

        public class Progress : ProcessState;

        public class P : Process<Progress>
        {
            public void Handle(Go go) => MoveTo(First);
            Step First() { {{statements}} }
            Step Charged(Answer<Charge, string> answer) => End();
            DurableList<Charge> Charges => ListOf<Charge>("charges");
            Step Start(Charge charge) => EndWith("receipt");
            Step AllCharged(Answers<Charge, string> answers) => End();
            void Keep(Answer<Charge, string> answer) { }
            Step Done() => End();
            bool IsDone() => State.HasEnded;
        }
        """);
}
