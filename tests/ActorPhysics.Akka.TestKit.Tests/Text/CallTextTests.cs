using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Effects;
using ActorPhysics.Entities;

namespace ActorPhysics.Akka.Testing.Tests.Text;

public sealed class CallTextTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_web_service_gets_the_escaped_body_with_half_pairs_and_may_escape_its_reply(bool hasOwnOptions)
    {
        using var web = new Provider(new string('я', 125_000));
        await using DiaryApp app = await Shelf<string>.StartAsync(effects => web.AddTo(effects, hasOwnOptions ? JsonSerializerOptions.Web : null));
        EntityRef shelf = app.Entities.Get("shelf", "a");
        string text = string.Concat(Enumerable.Repeat("<я+\"😀\\u0041\n\ufffd", 200));

        await shelf.AskAsync(new CallOut<string>("a\ud83d\ufffd"));
        await shelf.AskAsync(new CallOut<string>(text));
        await app.WaitAsync();

        Assert.Equal(["""{"value":"a\uD83D\uFFFD"}""", JsonSerializer.Serialize(new { value = text })], web.Bodies);
        Assert.Equal(Enumerable.Repeat(web.Reply, 2), await shelf.ReadListAsync<string>("list").ToArrayAsync());
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_reply_that_is_too_large_is_paid_once_and_told_to_the_entity_and_the_operator(bool isFunction, bool isLogged)
    {
        using var web = new Provider(new string('я', 150_000));
        await using DiaryApp app = await Shelf<string>.StartAsync(effects => _ = isFunction
            ? effects.AddService<Echo<string>, string>("echo", (echo, _, _) => Task.FromResult(web.Answer(echo.Value)))
                .SetPolicy("echo", new() { LogsAttempts = isLogged })
            : web.AddTo(effects, json: null));

        await app.Entities.Get("shelf", "a").AskAsync(new CallOut<string>("hello"));
        IReadOnlyList<WorkFailure> logged = await app.WaitAsync(allowFailures: true);
        await app.AdvanceAsync(TimeSpan.FromDays(1));

        const string Sizes = "300002 bytes.*262144.*object store";
        Assert.Single(web.Bodies);
        Assert.Matches(Sizes, (await app.Entities.States<ShelfState<string>>().GetAsync("a"))!.Failure);
        Assert.Matches($"shelf/a.*{Sizes}", Assert.Single(logged.Select(each => each.ToString()).Distinct(StringComparer.Ordinal)));
        Assert.Matches(Sizes, Assert.Single((await app.Entities.ReadFailuresAsync("shelf")).Items).Reason);
    }

    [Fact]
    public async Task A_call_that_the_build_cannot_read_waits_and_uses_up_no_attempt()
    {
        int calls = 0;
        await using DiaryApp app = await Shelf<Novelty>.StartAsync(effects => effects
            .AddService<Echo<Novelty>, Novelty>("echo", (_, _, _) =>
            {
                Novelty.IsUnreadable = ++calls == 1;
                return Task.FromResult(new Novelty(IsNew: false));
            })
            .SetPolicy("echo", new() { MaxAttempts = 1 }));
        EntityRef shelf = app.Entities.Get("shelf", "a");

        await shelf.AskAsync(new CallOut<Novelty>(new Novelty(IsNew: true), Times: 2));
        await app.WaitAsync(allowFailures: true);
        await app.AdvanceAsync(TimeSpan.FromHours(1), allowFailures: true);
        Assert.Equal(1, calls);
        Novelty.IsUnreadable = false;
        await app.AdvanceAsync(TimeSpan.FromHours(1));

        Assert.Equal(2, await shelf.ReadListAsync<Novelty>("list").CountAsync());
    }

    public sealed record Novelty(bool IsNew) : IJsonOnDeserialized
    {
        /// <summary>Plays a rollback.</summary>
        public static bool IsUnreadable { get; set; }

        public void OnDeserialized() => ArgumentOutOfRangeException.ThrowIfEqual(IsNew && IsUnreadable, other: true);
    }

    /// <summary>A web service without a socket.</summary>
    private sealed class Provider(string reply) : HttpMessageHandler
    {
        public string Reply => reply;

        public List<string> Bodies { get; } = [];

        public string Answer(string body)
        {
            Bodies.Add(body);
            return reply;
        }

        public EffectDeliverers AddTo(EffectDeliverers effects, JsonSerializerOptions? json) =>
            effects.AddWebService<Echo<string>, string>("echo", new Uri("http://echo.invalid"), json, new HttpClient(this));

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            string json = JsonSerializer.Serialize(Answer(await request.Content!.ReadAsStringAsync(cancellationToken)));
            return new HttpResponseMessage { Content = new StringContent(json, new MediaTypeHeaderValue("application/json")) };
        }
    }
}
