using System.Diagnostics;
using System.Net;
using ActorPhysics.Akka.Testing.Tests.Keys;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Akka.Testing.Tests;

/// <summary>What reaches other systems, and what of theirs reaches our logs.</summary>
public sealed class OutsideSystemTests
{
    [Fact]
    public async Task A_destination_that_the_test_has_not_named_is_not_called()
    {
        int calls = 0;
        await using WebService service = await WebService.StartAsync(physics => physics.AddEntity<Purse>("purse")
            .ConfigureEffects(
                (effects, _) => effects.AddService<Notify>("outside", (_, _) => Task.FromResult(calls++))));

        await service.Entities.Get<Purse>("a").AskAsync(new Notify());
        OwedWorkException failure = await Assert.ThrowsAsync<OwedWorkException>(() => WaitAsync(service));

        Assert.Contains("AllowRealSystems(\"outside\")", failure.Message, StringComparison.Ordinal);
        Assert.Equal(0, calls);
    }

    [Theory]
    [InlineData(false, false, "AllowRealSystems(\"report\")")]
    [InlineData(true, false, "IgnoresErasures")]
    [InlineData(true, true, null)]
    public async Task A_projection_needs_a_named_database_and_cannot_pass_over_an_erasure(
        bool isAllowed, bool ignores, string? advice)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory();
        var projection = new SqlProjection<Announced>
        {
            Database = SqliteFactory.Instance.CreateDataSource($"Data Source={folder}/report.db;Pooling=false"),
            Reset = "drop table if exists news; create table news (id text)",
            Apply = (happened, sql) =>
                happened.IsErasure ? Task.CompletedTask : sql.ExecuteAsync($"insert into news values ({happened.Id})"),
            IgnoresErasures = ignores,
        };
        await using (WebService service = await WebService.StartAsync(
            physics => physics.AddEntity<Purse>("purse"),
            services: services => services.AddSqlProjection("purse", "report", projection)
                .AllowRealSystems(isAllowed ? ["report"] : [])))
        {
            await service.Entities.Get<Purse>("a").AskAsync(new Announce());
            await service.Entities.Get<Purse>("a").AskAsync(new Wipe());
            Exception? failure = await Record.ExceptionAsync(() => WaitAsync(service));

            Assert.True(
                advice is null ? failure is null : $"{failure}".Contains(advice, StringComparison.Ordinal),
                $"{failure}");
            Assert.Equal(isAllowed, folder.EnumerateFiles().Any());
        }

        folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData(HttpStatusCode.BadRequest)]
    [InlineData(HttpStatusCode.InternalServerError)]
    [InlineData(HttpStatusCode.MovedPermanently)]
    public async Task A_providers_body_and_a_redirects_query_stay_out_of_logs_and_traces(HttpStatusCode status)
    {
        var texts = new Texts();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "ActorPhysics",
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = span => texts.Add($"{span.StatusDescription}"),
        };
        ActivitySource.AddActivityListener(listener);
        using var client = new HttpClient(new Provider(status));
        await using WebService service = await WebService.StartAsync(
            physics => physics.AddEntity<Purse>("purse").ConfigureEffects((effects, _) => effects
                .Add("outside", new HttpEffectDeliverer(client, new Uri("http://localhost/mail")))
                .SetPolicy("outside", new DestinationPolicy { MaxAttempts = 1 })),
            services: services => services.AllowRealSystems("outside").AddSingleton<ILoggerProvider>(texts));

        await service.Entities.Get<Purse>("a").AskAsync(new Notify());
        await service.Services.WaitForOwedWorkAsync(allowFailures: true, Eventually.Patience);

        string letter = Assert.Single((await service.Entities.ReadFailuresAsync("purse")).Items).Reason;
        Assert.Contains(
            status == HttpStatusCode.MovedPermanently ? "http://localhost/new " : "private-word", letter,
            StringComparison.Ordinal);
        Assert.Contains($"{(int)status} ", $"{texts}", StringComparison.Ordinal);
        Assert.DoesNotContain("private-word", $"{texts}", StringComparison.Ordinal);
    }

    private static Task<IReadOnlyList<WorkFailure>> WaitAsync(WebService service) =>
        service.Services.WaitForOwedWorkAsync(timeout: Eventually.Patience);

    private sealed class Provider(HttpStatusCode status) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(status)
            {
                Content = new StringContent("private-word has unsubscribed"),
                Headers =
                    { Location = new Uri("http://user:private-word@localhost/new?key=private-word#private-word") },
            });
    }

    private sealed class Texts : System.Collections.Concurrent.ConcurrentBag<string>, ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) =>
            Add($"{formatter(state, exception)} {exception}");

        public void Dispose()
        {
        }

        public override string ToString() => string.Join('\n', this);
    }
}
