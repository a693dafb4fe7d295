using ActorPhysics.Entities;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests.Processes;

public sealed class LateAnswerTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData("slow", false, "slow: good")]
    [InlineData("slow", true, "slow: good")]
    [InlineData("strict", false, "strict: no")]
    public async Task A_reply_or_refusal_follows_its_time_out(string agency, bool asksAll, string late) =>
        Assert.Equal(["timed out", late], await HeardAsync<PatientAsker>(new Inquire(agency, asksAll)));

    [Fact]
    public async Task Without_a_handler_there_is_one_answer_and_a_dead_letter() =>
        Assert.Equal(["timed out"], await HeardAsync<Asker>(new Inquire("slow", AsksAll: false), letter: "LateAnswer<Rate>"));

    [Fact]
    public async Task The_tester_takes_a_late_answer()
    {
        var asker = new EntityTester<PatientAsker, Heard>();

        await asker.AnswerLateAsync(new Answer<Rate, string>(new("slow"), "good") { From = "slow" });

        Assert.Equal(["slow: good"], asker.State!.Lines);
    }

    /// <param name="letter">The message of the one dead letter; null if there must be none.</param>
    private async Task<List<string>> HeardAsync<TAsker>(Inquire inquiry, string? letter = null)
        where TAsker : Asker
    {
        var outages = new Outages { Names = [inquiry.Agency] };
        await using DiaryApp app = await DiaryApp.StartWithAsync(
            services => services.UseActorPhysicsInMemory(new FakeTimeProvider()).AddSingleton(outages),
            more: physics => physics.AddEntity<TAsker>("asker").AddEntity<Agency>("agency"));
        await app.Entities.Get<TAsker>("a").AskAsync(inquiry);
        await app.WaitAsync(allowFailures: true);
        await app.AdvanceAsync(2 * Minute, allowFailures: true);
        outages.Names = [];
        await app.AdvanceAsync(Minute, allowFailures: letter is not null);
        IEnumerable<string> letters = (await app.Entities.ReadFailuresAsync("asker")).Items.Select(each => each.Request);
        Assert.Equal(letter is null ? [] : [letter], letters);
        return (await app.Entities.States<Heard>("asker").GetAsync("a"))!.Lines;
    }

    internal sealed record Inquire(string Agency, bool AsksAll);

    internal sealed class Heard
    {
        public List<string> Lines { get; } = [];
    }

    internal class Asker : Entity<Heard>
    {
        public void Handle(Inquire inquiry)
        {
            if (inquiry.AsksAll)
            {
                this.AskAll<Agency, Rate>([(inquiry.Agency, new Rate(inquiry.Agency))], Minute);
            }
            else
            {
                this.Ask<Agency>(inquiry.Agency, new Rate(inquiry.Agency), Minute);
            }
        }

        public void Handle(Answer<Rate, string> answer) => State.Lines.Add(answer.IsTimedOut ? "timed out" : "in time");

        public void Handle(Answers<Rate, string> answers) => Handle(answers[0]);
    }

    internal sealed class PatientAsker : Asker
    {
        public void Handle(LateAnswer<Rate, string> late) => State.Lines.Add($"{late.Answer.From}: {late.Answer.Reply ?? late.Answer.Failure}");
    }

    internal sealed class Agency(Outages outages) : Entity<Heard>
    {
        public string Handle(Rate rate) => outages.Pass(rate.Agency) == "strict" ? throw new RefusedException("no") : "good";
    }
}
