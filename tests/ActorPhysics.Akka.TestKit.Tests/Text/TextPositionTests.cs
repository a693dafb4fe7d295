using System.Text;
using System.Text.Json;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Progress;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Mvc;

namespace ActorPhysics.Akka.Testing.Tests.Text;

public sealed class TextPositionTests
{
    [Theory]
    [InlineData("<")]
    [InlineData("я")]
    [InlineData("😀")]
    public async Task Limits_count_text_as_UTF8_in_every_position(string letter)
    {
        await using DiaryApp app = await Shelf<string>.StartAsync();

        await PassEverywhereAsync(app, TextOf(letter, 250_000), TextOf(letter, 25_000));

        EntityException refusal = await Assert.ThrowsAsync<EntityException>(
            () => app.Entities.Get<Shelf<string>>("a").AskAsync(new Keep<string>(TextOf(letter, 270_000))));
        Assert.Contains("has 270012 bytes", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_type_with_its_own_options_works_in_every_position()
    {
        await using DiaryApp app = await Shelf<Letter>.StartAsync();

        await PassEverywhereAsync(app, Letter.Of(TextOf("я", 250_000)), Letter.Of("<b>\ufffd\\uFFFD"));
    }

    [Fact]
    public async Task Such_a_type_can_be_a_checkpoint()
    {
        await using DiaryApp app = await Shelf<Letter>.StartAsync(effects => effects.AddService<Echo<Letter>, Letter>("echo", async (echo, call) =>
        {
            Letter? earlier = call.ReadCheckpoint<Letter>();
            await call.SaveCheckpointAsync(echo.Value);
            return earlier ?? throw new RetryLaterException(TimeSpan.FromMinutes(1), "busy");
        }));
        EntityRef shelf = app.Entities.Get("shelf", "a");

        await shelf.AskAsync(new CallOut<Letter>(Letter.Of("<я>")));
        await app.WaitAsync(allowFailures: true);
        await app.AdvanceAsync(TimeSpan.FromHours(1));

        Assert.Equal($"{Letter.Of("<я>")}", $"{await shelf.ReadListAsync<Letter>("list").SingleAsync()}");
    }

    [Fact]
    public async Task A_checkpoint_and_a_piece_of_a_subtype_can_be_read_as_its_base_type()
    {
        var attempt = new CallAttempt();
        await attempt.SaveCheckpointAsync(new Words("saved"));
        byte[] pieces = [.. PieceJson.ToLine<Part>(new Words("as base")), .. PieceJson.ToLine(new Words("as itself"))];
        byte[] nested = PieceJson.ToLine(new[] { new Words("in an array") });

        Assert.Equal(
            ["as base", "as itself"], PieceJson.Read<Part>(pieces).Select(part => Assert.IsType<Words>(part).Text));
        Assert.Equal(["as base", "as itself"], PieceJson.Read<Words>(pieces).Select(words => words.Text));
        Assert.Equal("in an array", Assert.IsType<Words>(PieceJson.Read<Part[]>(nested)[0][0]).Text);
        Assert.Equal("saved", Assert.IsType<Words>(attempt.ReadCheckpoint<Part>()).Text);
        Assert.Equal("saved", attempt.ReadCheckpoint<Words>()!.Text);
    }

    [Fact]
    public async Task A_tester_copies_such_a_type_and_refuses_what_its_options_would_lose()
    {
        var shelf = new EntityTester<Shelf<Letter>, ShelfState<Letter>>("a");
        Letter letter = Letter.Of("first");
        await shelf.AskAsync(new Keep<Letter>(letter));
        letter.AllParts.Clear();

        await Assert.ThrowsAsync<EntityException>(() => shelf.AskAsync(new Keep<Letter>(Letter.Of("a\ud83d"))));
        await Assert.ThrowsAsync<EntityException>(() => shelf.AskAsync(new Keep<Letter>(new SignedLetter())));

        Assert.Equal($$"""{"value":{{Letter.Of("first")}},"failure":null}""", shelf.Json);
    }

    [Fact]
    public void The_refusal_of_a_librarys_type_says_what_to_write() => Assert.Matches(
        @"\[assembly: StoredWithOptions\(.*typeof\(ProblemDetails\)\)\]",
        Assert.Throws<ArgumentException>(() => new EntityTester<Shelf<ProblemDetails>, ShelfState<ProblemDetails>>("a")).Message);

    [Theory]
    [InlineData("<")]
    [InlineData("я")]
    [InlineData("😀")]
    public async Task The_stored_result_of_a_route_counts_as_its_text(string letter)
    {
        await using DiaryApp app = await Shelf<string>.StartAsync();
        var value = new Kept(TextOf(letter, 250_000));

        Ok<Kept> typed = await RepeatAsync("typed", TypedResults.Ok(value));
        IResult recorded = await RepeatAsync("recorded", Results.Ok(value));

        using var body = new MemoryStream();
        await recorded.ExecuteAsync(new DefaultHttpContext { Response = { Body = body } });
        Assert.Equal(value, typed.Value);
        Assert.Equal(value, JsonSerializer.Deserialize<Kept>(body.ToArray(), JsonSerializerOptions.Web));
        await Assert.ThrowsAsync<EntityException>(() => RepeatAsync("large", Results.Ok(TextOf(letter, 270_000))));

        async Task<T> RepeatAsync<T>(string key, T result)
        {
            await app.Entities.TransactAsync(Request(key), value, _ => Task.FromResult(result));
            return await app.Entities.TransactAsync(Request(key), value, _ => Task.FromException<T>(new RefusedException("It ran again.")));
        }

        HttpContext Request(string key) =>
            new DefaultHttpContext { RequestServices = app.Services, Request = { Method = "POST", Headers = { ["Idempotency-Key"] = key } } };
    }

    private static string TextOf(string letter, int bytes) => string.Concat(Enumerable.Repeat(letter, bytes / Encoding.UTF8.GetByteCount(letter)));

    private static async Task PassEverywhereAsync<T>(DiaryApp app, T large, T tenth)
        where T : notnull
    {
        EntityRef shelf = app.Entities.Get<Shelf<T>>("a");
        EntityRef many = app.Entities.Get<Shelf<T>>("many");
        await many.AskAsync(new CallOut<T>(tenth, Times: 28));
        await many.AskAsync(new AskAround<T>(tenth, Times: 10));
        await shelf.AskAsync(new Fill<T>(large, Times: 1));
        await shelf.AskAsync(new CallOut<T>(large));
        await app.WaitAsync();

        object?[] copies =
        [
            await shelf.AskAsync(new Keep<T>(large), "key"),
            await shelf.AskAsync(new Keep<T>(large), "key"),
            await app.Entities.TransactAsync("key", large, transaction => transaction.Get<Shelf<T>>("b").AskAsync(new Keep<T>(large))),
            (await app.Entities.States<ShelfState<T>>().GetAsync("a"))!.Value,
            await app.Entities.Events<Kept>("shelf").HistoryAsync("a").Select(each => $"{each.Value!.Text}{each.Value.Letter}").SingleAsync(),
            (await shelf.ReadMapAsync<T>("map").SingleAsync()).Value,
            .. await shelf.ReadListAsync<T>("list").ToArrayAsync(),
        ];

        Assert.Equal(Enumerable.Repeat($"{large}", 8), copies.Select(copy => $"{copy}"));
        Assert.Equal(Enumerable.Repeat($"{tenth}", 38), await many.ReadListAsync<T>("list").Select(copy => $"{copy}").ToArrayAsync());
    }

    private sealed class SignedLetter : Letter;
}
