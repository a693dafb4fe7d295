using System.Buffers;
using System.Security.Claims;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.Tests.Keys;

/// <summary>No route here passes its context or a key.</summary>
public sealed class RequestKeyTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Each_call_and_transaction_of_a_repeated_request_takes_effect_once(bool usesMiddleware)
    {
        await using WebService service = await StartAsync(usesMiddleware, async (EntityClient entities) => (long[])
        [
            await entities.AddAsync("a", 10),
            await entities.AddAsync("a", 10),
            .. await Task.WhenAll(
                entities.MoveAsync("a", "b", 1), entities.MoveAsync("a", "b", 1), entities.MoveAsync("a", "c", 1)),
        ]);

        Assert.Equal("200 [10,20,1,2,1]", await PostAsync(service, "k"));
        Assert.Equal("200 [10,20,1,2,1]", await PostAsync(service, "k"));
        Assert.Equal(17, await service.Entities.CentsAsync("a"));
        Assert.Equal("200 [27,37,3,4,2]", await PostAsync(service, "other"));
        await PostAsync(service, key: null);
        Assert.Equal(51, await service.Entities.CentsAsync("a"));
    }

    [Fact]
    public async Task Copies_of_a_request_that_race_count_once()
    {
        await using WebService service = await StartAsync(true, async (EntityClient entities) =>
            await entities.AddAsync("a", 10) + await entities.MoveAsync("a", "b", 10));

        string[] replies = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => PostAsync(service, "k")));

        Assert.All(replies, reply => Assert.Equal("200 20", reply));
        Assert.Equal(10, await service.Entities.CentsAsync("b"));
    }

    [Theory]
    [InlineData("?order=2", "{}", "sub=anna")]
    [InlineData("?order=1", """{"article":"tea"}""", "sub=anna")]
    [InlineData("?order=1", "{}", "sub=anna idp=other")]
    public async Task Another_request_under_the_key_is_not_paid_by_the_first(string query, string body, string claims)
    {
        await using WebService service =
            await StartAsync(true, (Basket _, EntityClient entities) => entities.AddAsync("a", 10));

        Assert.Equal("200 10", await PostAsync(service, "k", "?order=1", "{}", "sub=anna"));
        Assert.StartsWith("422", await PostAsync(service, "k", query, body, claims), StringComparison.Ordinal);
        Assert.Equal("200 20", await PostAsync(service, "k", query, body, "sub=ben"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_request_that_the_endpoint_builds_anew_is_refused_and_not_done_twice(bool isTransaction)
    {
        int runs = 0;
        await using WebService service = await StartAsync(true, (EntityClient entities) =>
        {
            var add = new Add(++runs);
            return isTransaction ? entities.TransactAsync(each => each.Get<Purse>("a").AskAsync(add))
                : entities.Get<Purse>("a").AskAsync(add);
        });

        Assert.Equal("200 1", await PostAsync(service, "k"));
        Assert.StartsWith("422", await PostAsync(service, "k"), StringComparison.Ordinal);
        Assert.Equal(1, await service.Entities.CentsAsync("a"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_repeat_gets_the_first_refusal(bool isTransaction)
    {
        await using WebService service =
            await StartAsync(true, (EntityClient entities) => isTransaction
                ? entities.MoveAsync("a", "b", 5)
                : entities.AddAsync("a", -5));

        Assert.StartsWith("409", await PostAsync(service, "k"), StringComparison.Ordinal);
        await service.Entities.AddAsync("a", 100);

        Assert.Contains("Too little.", await PostAsync(service, "k"), StringComparison.Ordinal);
        Assert.Equal(100, await service.Entities.CentsAsync("a"));
    }

    [Theory]
    [InlineData("POST", "200 0")]
    [InlineData("GET", "200 2")]
    public async Task A_read_under_a_key_gets_its_first_reply_except_in_a_GET(string method, string second)
    {
        await using WebService service = await StartAsync(true, async (EntityClient entities) =>
            await entities.Get<Purse>("a").AskAsync(new Peek())
                + await entities.TransactAsync(each => each.Get<Purse>("a").AskAsync(new Peek())));

        Assert.Equal("200 0", await PostAsync(service, "k", method: method));
        await service.Entities.AddAsync("a", 1);

        Assert.Equal(second, await PostAsync(service, "k", method: method));
    }

    [Fact]
    public async Task A_retry_within_a_request_has_its_own_timeout_and_counts_once()
    {
        await using WebService service = await StartAsync(true, async (EntityClient entities) =>
        {
            try
            {
                return await entities.WithTimeout(TimeSpan.FromTicks(1)).AddAsync("a", 10);
            }
            catch (Client.RequestException)
            {
                return await entities.AddAsync("a", 10);
            }
        });

        Assert.Equal("200 10", await PostAsync(service, "k"));
    }

    [Fact]
    public async Task A_repeat_takes_the_branch_of_the_first_request()
    {
        await using WebService service = await StartAsync(true, async (EntityClient entities) =>
            await entities.Get<Purse>("gift").AskAsync(new TryTake(10)) ? -1 : await entities.AddAsync("main", -10));
        await service.Entities.AddAsync("main", 100);

        Assert.Equal("200 90", await PostAsync(service, "k"));
        await service.Entities.AddAsync("gift", 100);

        Assert.Equal("200 90", await PostAsync(service, "k"));
        Assert.Equal(100, await service.Entities.CentsAsync("gift"));
    }

    [Fact]
    public async Task Another_request_under_the_key_is_refused_at_any_entity()
    {
        await using WebService service =
            await StartAsync(true, (string to, EntityClient entities) => entities.AddAsync(to, 10));

        Assert.Equal("200 10", await PostAsync(service, "k", "?to=a"));
        Assert.StartsWith("422", await PostAsync(service, "k", "?to=b"), StringComparison.Ordinal);
        Assert.Equal(0, await service.Entities.CentsAsync("b"));
    }

    [Fact]
    public async Task A_repeat_that_picks_another_entity_from_the_present_states_is_refused()
    {
        await using WebService service = await StartAsync(true, async (EntityClient entities) =>
            await entities.AddAsync(await entities.CentsAsync("a") == 0 ? "a" : "b", 10));

        Assert.Equal("200 10", await PostAsync(service, "k"));
        Assert.StartsWith("422", await PostAsync(service, "k"), StringComparison.Ordinal);
        Assert.Equal(0, await service.Entities.CentsAsync("b"));
    }

    [Theory]
    [InlineData("call")]
    [InlineData("transaction")]
    [InlineData("throw")]
    [InlineData("no body")]
    [InlineData("unkeyed read")]
    [InlineData("complete")]
    [InlineData("GET")]
    [InlineData("context")]
    [InlineData("own key")]
    [InlineData("own transaction")]
    public async Task A_repeat_is_not_refused_for_what_the_first_request_has_changed(string way)
    {
        await using WebService service = await StartAsync(true, async (EntityClient entities, HttpContext http) =>
        {
            if (await (way == "unkeyed read" ? entities.WithoutAutomaticKeys() : entities).CentsAsync("a") < 10)
            {
                if (way == "complete")
                {
                    await Results.Conflict("No money.").ExecuteAsync(http);
                    await http.Response.CompleteAsync();
                }

                return way switch
                {
                    "throw" => throw new RefusedException("No money."),
                    "no body" => Results.Conflict(),
                    "complete" => Results.Empty,
                    _ => Results.Conflict("No money."),
                };
            }

            return Results.Ok(await (way switch
            {
                "transaction" => entities.MoveAsync("a", "b", 10),
                "context" => entities.Get<Purse>("a").AskAsync(new Add(-10), http),
                "own key" => entities.Get<Purse>("a").AskAsync(new Add(-10), "mine", http.RequestAborted),
                "own transaction" => entities.TransactAsync(
                    http, "pay", each => each.Get<Purse>("a").AskAsync(new Add(-10), http)),
                _ => entities.AddAsync("a", -10),
            }));
        });
        await service.Entities.AddAsync("a", 10);

        string method = way == "GET" ? way : "POST";
        Assert.StartsWith("200", await PostAsync(service, "k", method: method), StringComparison.Ordinal);

        string repeat = await PostAsync(service, "k", method: method);
        Assert.Matches("^422 .*has taken effect.*\"mayHaveTakenEffect\":true", repeat);
        Assert.DoesNotContain("No money", repeat, StringComparison.Ordinal);
        Assert.Matches(way == "no body" ? "^409 .*Conflict" : "^409 .*No money", await PostAsync(service, "other"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_refusal_that_stands_is_sent_as_it_was_written(bool completes)
    {
        await using WebService service = await StartAsync(true, async (EntityClient entities, HttpContext http) =>
        {
            http.Response.StatusCode = 400 + (int)await entities.CentsAsync("a");
            await http.Response.Body.WriteAsync("no"u8.ToArray(), http.RequestAborted);
            await (completes ? http.Response.CompleteAsync() : Task.CompletedTask);
        });

        Assert.Equal("400 no", await PostAsync(service, "k"));
    }

    [Fact]
    public async Task Bytes_keep_their_order_between_the_writer_and_the_stream_of_a_response()
    {
        await using WebService service = await StartAsync(true, async (HttpResponse response) =>
        {
            response.BodyWriter.Write("a"u8);
            await response.Body.WriteAsync("b"u8.ToArray(), CancellationToken.None);
            response.BodyWriter.Write("c"u8);
            await response.BodyWriter.FlushAsync(CancellationToken.None);
        });

        Assert.Equal("200 abc", await PostAsync(service, "k"));
    }

    [Theory]
    [InlineData("call")]
    [InlineData("transaction")]
    [InlineData("context")]
    public async Task A_request_that_was_refused_takes_no_effect_through_a_slower_copy(string way)
    {
        var hasRead = new TaskCompletionSource();
        var goOn = new TaskCompletionSource();
        await using WebService service = await StartAsync(true, async (EntityClient entities, HttpContext http) =>
        {
            if (await entities.CentsAsync("closed") > 0)
            {
                return Results.BadRequest();
            }

            hasRead.SetResult();
            await goOn.Task;
            return Results.Ok(await (way switch
            {
                "transaction" => entities.MoveAsync("b", "a", 1),
                "context" => entities.Get<Purse>("a").AskAsync(new Add(1), http),
                _ => entities.AddAsync("a", 1),
            }));
        });
        await service.Entities.AddAsync("b", 1);
        Task<string> slow = PostAsync(service, "k");
        await hasRead.Task;
        await service.Entities.AddAsync("closed", 1);

        Assert.StartsWith("400", await PostAsync(service, "k"), StringComparison.Ordinal);
        goOn.SetResult();

        Assert.Matches("^409 .*has been refused", await slow);
        Assert.Equal(0, await service.Entities.CentsAsync("a"));
    }

    [Fact]
    public async Task Many_messages_under_one_key_count_once_and_keep_their_order()
    {
        await using WebService service = await StartAsync(true, (ActorRegistry actors) => Task.WhenAll(
            Enumerable.Range(0, 400).Select(count => PursesOf(actors)
                .Ask<long>(new ShardingEnvelope("a", new Add(1 + (count % 2))), Eventually.Patience))));
        string sums = string.Join(',', Enumerable.Range(1, 400).Select(count => count + (count / 2)));

        Assert.Equal($"200 [{sums}]", await PostAsync(service, "k"));
        Assert.Equal($"200 [{sums}]", await PostAsync(service, "k"));
        Assert.Equal(600, await service.Entities.CentsAsync("a"));
    }

    [Fact]
    public async Task A_repeat_that_finds_its_work_done_keeps_its_own_answer()
    {
        await using WebService service = await StartAsync(true, async (EntityClient entities) =>
            await entities.CentsAsync("a") is > 0 and var cents ? cents : await entities.AddAsync("a", 10));

        Assert.Equal("200 10", await PostAsync(service, "k"));
        Assert.Equal("200 10", await PostAsync(service, "k"));
    }

    [Fact]
    public async Task A_refusal_after_all_repeated_changes_stays()
    {
        await using WebService service = await StartAsync(true, async (EntityClient entities) =>
        {
            await entities.AddAsync("attempts", 1);
            return Results.Conflict(await entities.CentsAsync("attempts"));
        });

        Assert.Equal("409 1", await PostAsync(service, "k"));
        Assert.Equal("409 1", await PostAsync(service, "k"));
    }

    [Fact]
    public async Task Messages_to_an_entitys_actor_have_the_key()
    {
        await using WebService service = await StartAsync(true, (ActorRegistry actors) =>
        {
            PursesOf(actors).Tell(new ShardingEnvelope("a", new Add(1)));
            PursesOf(actors).Tell(new ShardingEnvelope("a", new Add(1)));
            return PursesOf(actors).Ask<long>(new ShardingEnvelope("a", new Add(10)), Eventually.Patience);
        });

        Assert.Equal("200 12", await PostAsync(service, "k"));
        Assert.Equal("200 12", await PostAsync(service, "k"));
        Assert.Equal("200 24", await PostAsync(service, key: null));
    }

    [Fact]
    public async Task Each_message_to_an_entitys_actor_has_the_tenant_of_its_own_sender()
    {
        await using WebService service = await WebService.StartAsync(
            physics => physics.AddEntity<Purse>("purse"), services: services => services.UseTenantValue("shop"));
        IActorRef purses = PursesOf(service.Services.GetRequiredService<ActorRegistry>());

        Task<long>[] asks = [.. Enumerable.Range(0, 90).Select(count =>
        {
            using IDisposable tenant = RequestValues.Set("shop", (count % 3) switch { 0 => "a", 1 => "b", _ => null });
            return purses.Ask<long>(new ShardingEnvelope("a:1", new Add(1)), Eventually.Patience);
        })];

        for (int count = 0; count < asks.Length; count += 3)
        {
            Assert.Equal((count / 3) + 1, await asks[count]);
            await Assert.ThrowsAsync<RefusedException>(() => asks[count + 1]);
            await Assert.ThrowsAsync<RefusedException>(() => asks[count + 2]);
        }
    }

    [Fact]
    public async Task A_repeat_does_not_finish_what_the_first_request_has_undone()
    {
        int runs = 0;
        await using WebService service = await StartAsync(true, async (EntityClient entities) =>
        {
            await entities.AddAsync("payer", -10);
            return await (++runs == 1 ? entities.AddAsync("payer", 10) : entities.AddAsync("shop", 10));
        });
        await service.Entities.AddAsync("payer", 100);

        Assert.Equal("200 100", await PostAsync(service, "k"));
        Assert.StartsWith("422", await PostAsync(service, "k"), StringComparison.Ordinal);
        Assert.Equal(0, await service.Entities.CentsAsync("shop"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_repeat_whose_parallel_branches_begin_in_another_order_makes_the_rest(bool areTransactions)
    {
        int runs = 0;
        await using WebService service = await StartAsync(true, async (EntityClient entities) =>
        {
            int[] amounts = ++runs == 1 ? [1, 10] : [.. Enumerable.Repeat(100, 70), 10, 1];
            await Task.WhenAll(amounts.Select(cents => areTransactions
                ? entities.TransactAsync(each => each.Get<Purse>("a").AskAsync(new Add(cents)))
                : entities.AddAsync("a", cents)));
            return await entities.CentsAsync("a");
        });

        Assert.Equal("200 11", await PostAsync(service, "k"));
        Assert.Equal("200 7011", await PostAsync(service, "k"));
        Assert.Equal("200 7011", await PostAsync(service, "k"));
    }

    [Fact]
    public async Task A_repeated_transaction_sets_the_variables_and_returns_the_result_that_could_not_be_stored()
    {
        await using WebService service = await StartAsync(true, async (EntityClient entities) =>
        {
            string? refusal = null;
            Func<long> result = await entities.TransactAsync<Func<long>>(async transaction =>
            {
                refusal = (await transaction.Get<Purse>("a").AskOrRefusalAsync(new Add(-5))).Refusal?.Message;
                long cents = await transaction.Get<Purse>("a").AskAsync(new Add(7));
                return () => cents;
            });
            return $"{refusal} {result()}";
        });

        Assert.Equal("200 Too little. 7", await PostAsync(service, "k"));
        Assert.Equal("200 Too little. 7", await PostAsync(service, "k"));
    }

    [Fact]
    public async Task A_task_that_outlives_its_request_still_has_the_key()
    {
        var release = new TaskCompletionSource();
        List<Task<long>> left = [];
        await using WebService service =
            await StartAsync(true, (EntityClient entities) => left.Add(Task.Run(async () =>
        {
            await release.Task;
            return await entities.AddAsync("a", 10);
        })));

        await PostAsync(service, "k", claims: "sub=anna");
        await PostAsync(service, "k", claims: "sub=anna");
        release.SetResult();

        long[] replies = await Task.WhenAll(left);
        Assert.Equal([10, 10], replies);
    }

    [Fact]
    public async Task An_erasure_removes_the_replies_of_a_transaction_and_keeps_it_from_running_again()
    {
        await using WebService service =
            await StartAsync(true, (EntityClient entities) => entities.MoveAsync("a", "b", 5));
        await service.Entities.AddAsync("a", 100);
        Assert.Equal("200 5", await PostAsync(service, "k"));

        await service.Entities.Get<Purse>("b").AskAsync(new Wipe());
        await service.Services.WaitForOwedWorkAsync(timeout: Eventually.Patience);

        Assert.Matches("^422 .*have been erased", await PostAsync(service, "k"));
        Assert.Equal(95, await service.Entities.CentsAsync("a"));
    }

    [Fact]
    public async Task Another_transaction_does_not_pass_for_one_whose_replies_are_erased()
    {
        int runs = 0;
        await using WebService service = await StartAsync(true, async (EntityClient entities) =>
        {
            if (++runs > 1)
            {
                await Record.ExceptionAsync(() => entities.MoveAsync("a", "c", 1));
            }

            return await entities.MoveAsync("a", "b", 5);
        });
        await service.Entities.AddAsync("a", 100);
        Assert.Equal("200 5", await PostAsync(service, "k"));

        await service.Entities.Get<Purse>("b").AskAsync(new Wipe());
        await service.Services.WaitForOwedWorkAsync(timeout: Eventually.Patience);

        Assert.StartsWith("422", await PostAsync(service, "k"), StringComparison.Ordinal);
        Assert.Equal(95, await service.Entities.CentsAsync("a"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_key_that_has_made_an_id_cannot_change_that_entity_once_its_receipts_are_gone(
        bool passesContext)
    {
        await using WebService service = await StartAsync(true, (HttpContext http, EntityClient entities) =>
        {
            EntityRef purse = entities.Get<Purse>($"{http.RepeatableId()}");
            return passesContext
                ? purse.AskAsync(new Add(1), http)
                : purse.AskAsync(new Add(1), cancellation: http.RequestAborted);
        });

        Assert.Equal("200 1", await PostAsync(service, "k"));
        service.Time.Advance(TimeSpan.FromHours(23));
        Assert.Equal("200 1", await PostAsync(service, "k"));
        service.Time.Advance(TimeSpan.FromDays(2));

        Assert.StartsWith("422", await PostAsync(service, "k"), StringComparison.Ordinal);
        Assert.Equal("200 1", await PostAsync(service, "new"));
    }

    private static IActorRef PursesOf(ActorRegistry actors) => actors.Get<Purse>();

    private static Task<WebService> StartAsync(bool usesMiddleware, Delegate endpoint) => WebService.StartAsync(
        physics => physics.AddEntity<Purse>("purse"),
        app =>
        {
            if (usesMiddleware)
            {
                app.UseActorPhysics();
            }

            app.Use((http, next) =>
            {
                Claim[] claims =
                    [.. $"{http.Request.Headers["Claims"]}".Split(' ', StringSplitOptions.RemoveEmptyEntries)
                    .Select(each => each.Split('=')).Select(each => new Claim(each[0], each[1]))];
                http.User = new ClaimsPrincipal(new ClaimsIdentity(claims, claims is [] ? null : "test"));
                return next(http);
            });
            app.Map("/", endpoint);
        });

    private static async Task<string> PostAsync(
        WebService service, string? key, string query = "", string body = "{}", string claims = "",
        string method = "POST")
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), $"/{query}");
        request.Content = new StringContent(body, null, "application/json");
        request.Headers.Add("Claims", claims);
        if (key is not null)
        {
            request.Headers.Add("Idempotency-Key", key);
        }

        using HttpResponseMessage response = await service.Http.SendAsync(request);
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    }

    public sealed record Basket(string? Article = null);
}
